//! Shows on a terminal how much of some files is read.

use std::io::{self, Read};
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use indicatif::{ProgressBar, ProgressDrawTarget, ProgressStyle};

/// Reading that ends sooner gets no bar.
const DELAY: Duration = Duration::from_secs(1);

static IS_SHOWN: AtomicBool = AtomicBool::new(false);

/// Turns the bars on for this process. Without this call, no reading has one.
pub fn show() {
    IS_SHOWN.store(true, Ordering::Relaxed);
}

/// The bar of one reading. It is cleared when its last clone is dropped.
#[derive(Clone)]
pub struct Progress(ProgressBar);

impl Progress {
    /// Begins to read `what`, which has this many bytes.
    pub fn new(what: &str, bytes: u64) -> Progress {
        let style =
            ProgressStyle::with_template("Reading {msg} [{bar:30}] {percent} %, {eta} left");
        let bar = ProgressBar::with_draw_target(Some(bytes), ProgressDrawTarget::hidden());
        bar.set_message(what.escape_debug().to_string());
        Progress(bar.with_style(style.expect("the template is valid")))
    }

    /// Adds bytes that must be read too.
    pub fn extend(&self, bytes: u64) {
        self.0.inc_length(bytes);
    }

    /// Says how many bytes are read.
    pub fn set(&self, bytes: u64) {
        // A pipe has no length. indicatif draws on stderr only if that is a terminal.
        let is_wanted = IS_SHOWN.load(Ordering::Relaxed) && self.0.length() > Some(0);
        if is_wanted && self.0.is_hidden() && self.0.elapsed() > DELAY {
            self.0.set_draw_target(ProgressDrawTarget::stderr());
        }
        self.0.set_position(bytes);
    }

    /// Counts the bytes that are read from `input`. Only one input may be read at a time.
    pub fn count<R: Read>(&self, input: R) -> impl Read + use<R> {
        Counted(input, self.clone())
    }
}

struct Counted<R>(R, Progress);

impl<R: Read> Read for Counted<R> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        let Counted(input, progress) = self;
        let bytes = input.read(buffer)?;
        progress.set(progress.0.position() + bytes as u64);
        Ok(bytes)
    }
}
