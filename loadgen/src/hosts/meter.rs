//! Shows the progress of a copy to the hosts: as a bar in a terminal, and as lines elsewhere.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use telegraft_types::say;

use crate::threads::lock;

/// Without a terminal, a slow copy prints a line this often.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// The progress of one copy, summed over all hosts.
pub(super) struct CopyProgress {
    description: String,
    quiet: bool,
    /// `None` until a host needs the copy.
    indicator: Mutex<Option<Indicator>>,
}

struct Indicator {
    bar: ProgressBar,
    /// When the last line was printed.
    last_printed: Instant,
}

impl CopyProgress {
    /// The first line reads "Copying `description` to the hosts."
    pub(super) fn new(description: String, quiet: bool) -> CopyProgress {
        CopyProgress {
            description,
            quiet,
            indicator: Mutex::default(),
        }
    }

    /// Adds to the bytes that must be copied.
    pub(super) fn add_to_total(&self, bytes: u64) {
        if self.quiet || bytes == 0 {
            return;
        }
        let mut indicator = lock(&self.indicator);
        let Indicator { bar, .. } = indicator.get_or_insert_with(|| {
            say!("Copying {} to the hosts.", self.description);
            let style = ProgressStyle::with_template("[{bar:10}] {percent} %, {bytes_per_sec}");
            let style = style.expect("the template is right").progress_chars("=> ");
            let bar = ProgressBar::new(0).with_style(style);
            Indicator {
                bar: bar.with_finish(ProgressFinish::AndClear),
                last_printed: Instant::now(),
            }
        });
        bar.inc_length(bytes);
    }

    /// Adds to the bytes that were copied.
    pub(super) fn advance(&self, bytes: u64) {
        let mut indicator = lock(&self.indicator);
        let Some(Indicator { bar, last_printed }) = indicator.as_mut() else {
            return;
        };
        bar.inc(bytes);
        if bar.is_hidden() && last_printed.elapsed() >= LINE_INTERVAL {
            *last_printed = Instant::now();
            say!("  {} %", bar.position() * 100 / bar.length().unwrap_or(1));
        }
    }
}
