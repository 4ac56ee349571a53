//! What commands print, and where their results go.

use std::io::{self, ErrorKind, Write};
use std::path::PathBuf;

use crate::exit::Failure;
use crate::help::heading;

/// The options for the output of a command that measures.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = heading::OUTPUT)]
pub(crate) struct OutputArgs {
    /// Directory for the results [default: a new one in results/].
    #[arg(long, value_name = "DIR")]
    pub(crate) out: Option<PathBuf>,
    /// Hide the progress and the path of the results.
    #[arg(long)]
    pub(crate) quiet: bool,
}

/// Prints a text on stdout. A reader that closes the pipe early, such as `head`, is not an error.
pub(crate) fn print(text: &str) -> Result<(), Failure> {
    let mut out = io::stdout().lock();
    match out.write_all(text.as_bytes()).and_then(|()| out.flush()) {
        Err(error) if error.kind() != ErrorKind::BrokenPipe => {
            Err(Failure::io("print the result")(error))
        }
        _ => Ok(()),
    }
}

/// Removes the styles from a text unless stdout is a terminal with colours, and `NO_COLOR` is not
/// set.
pub(crate) fn for_stdout(styled: String) -> String {
    match anstream::AutoStream::choice(&io::stdout()) {
        anstream::ColorChoice::Never => anstream::adapter::strip_str(&styled).to_string(),
        _ => styled,
    }
}

/// Returns the number of columns of stdout, if it is a terminal.
pub(crate) fn terminal_width() -> Option<usize> {
    let (terminal_size::Width(columns), _) = terminal_size::terminal_size_of(io::stdout())?;
    Some(usize::from(columns))
}
