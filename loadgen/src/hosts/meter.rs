//! Shows the progress of a copy to the hosts: as a bar in a terminal, and as lines elsewhere.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use indicatif::{ProgressBar, ProgressFinish, ProgressStyle};
use telegraft_cluster::say;

use super::lock;

/// Without a terminal, a slow copy prints a line this often.
const LINE_INTERVAL: Duration = Duration::from_secs(5);

/// The progress of one copy, summed over all hosts.
pub(super) struct Meter {
    description: String,
    quiet: bool,
    /// The bar, and when the last line was printed; none until a host needs the copy.
    shown: Mutex<Option<(ProgressBar, Instant)>>,
}

impl Meter {
    /// The first line reads "Copying `description` to the hosts."
    pub(super) fn new(description: String, quiet: bool) -> Meter {
        Meter {
            description,
            quiet,
            shown: Mutex::default(),
        }
    }

    /// Adds to the bytes that must be copied.
    pub(super) fn add_to_total(&self, bytes: u64) {
        if self.quiet || bytes == 0 {
            return;
        }
        let mut shown = lock(&self.shown);
        let (bar, _) = shown.get_or_insert_with(|| {
            say!("Copying {} to the hosts.", self.description);
            let style = ProgressStyle::with_template("[{bar:10}] {percent} %, {bytes_per_sec}");
            let style = style.expect("the template is right").progress_chars("=> ");
            let bar = ProgressBar::new(0).with_style(style);
            (bar.with_finish(ProgressFinish::AndClear), Instant::now())
        });
        bar.inc_length(bytes);
    }

    /// Adds to the bytes that were copied.
    pub(super) fn advance(&self, bytes: u64) {
        let mut shown = lock(&self.shown);
        let Some((bar, last_printed)) = shown.as_mut() else {
            return;
        };
        bar.inc(bytes);
        if bar.is_hidden() && last_printed.elapsed() >= LINE_INTERVAL {
            *last_printed = Instant::now();
            say!("  {} %", bar.position() * 100 / bar.length().unwrap_or(1));
        }
    }
}
