//! Messages on stderr.

/// Writes a formatted line to stderr.
///
/// Unlike `eprintln!`, it ignores errors: stderr may be a closed pipe or a file on a full disk, and
/// a message that cannot be written must not end the process.
#[macro_export]
macro_rules! say {
    ($($message:tt)*) => {{
        use ::std::io::Write as _;
        let _ = ::std::writeln!(::std::io::stderr().lock(), $($message)*);
    }};
}
