//! Recognizes exports that are not CSV, so that the error can say what the user needs.

use std::io::Read as _;

use crate::encoding::decoder;

use super::local_time;

/// How many bytes at the start of a file show its format.
pub const START_BYTES: u64 = 512;

/// A format of exports that Telegraft does not read.
#[derive(Debug, thiserror::Error)]
pub enum OtherFormat {
    /// A ZIP archive, such as a workbook.
    #[error(
        "it is a ZIP archive, and a replay needs CSV: unpack it with unzip. If it is a workbook (.xlsx, .ods), save it as CSV"
    )]
    Zip,
    /// A compressed file, with the name of the program that unpacks it.
    #[error("it is compressed with {0}, and a replay needs plain CSV: unpack it with {0} -d")]
    Compressed(&'static str),
    /// JSON, as most chat services export it.
    #[error(
        "it is JSON, and a replay needs CSV with a time and a user for each message. docs/reference/replay.md has jq commands that \
         convert the exports of Slack, Discord and Telegram"
    )]
    Json,
    /// HTML or XML.
    #[error(
        "it is HTML or XML, and a replay needs CSV: export the chat as CSV, or as JSON, which docs/reference/replay.md shows how to convert"
    )]
    Markup,
    /// A chat as plain text.
    #[error(
        "it is a chat as plain text, and a replay needs CSV: make a table of it with the columns time, user and text"
    )]
    Transcript,
}

impl OtherFormat {
    /// Recognizes a binary file by its start.
    pub fn of_bytes(start: &[u8]) -> Option<OtherFormat> {
        match start {
            [b'P', b'K', 3, 4, ..] => Some(OtherFormat::Zip),
            [0x1f, 0x8b, ..] => Some(OtherFormat::Compressed("gzip")),
            [0x28, 0xb5, 0x2f, 0xfd, ..] => Some(OtherFormat::Compressed("zstd")),
            [0xfd, b'7', b'z', b'X', b'Z', 0, ..] => Some(OtherFormat::Compressed("xz")),
            _ => None,
        }
    }

    /// Recognizes JSON, markup or a chat transcript by its start. ⚠ The title above a table may
    /// begin in the same way, so call this only for a file in which no table was found.
    pub(super) fn of_text(start: &[u8]) -> Option<OtherFormat> {
        let mut text = Vec::new();
        decoder(start).read_to_end(&mut text).ok()?;
        let text = String::from_utf8_lossy(&text);
        let text = text.trim_start();
        let after = |bracket| text.strip_prefix(bracket).map(str::trim_start);
        let is_time_before = |mark| {
            let time = text.split_once(mark).map(|(time, _)| time);
            time.and_then(local_time::parse)
                .is_some_and(|parsed| parsed.time.is_some())
        };
        let is_object = after('{').is_some_and(|rest| rest.starts_with(['"', '}']));
        let is_array = after('[').is_some_and(|rest| rest.starts_with(['"', '{', '[', ']']));
        let is_markup = ["<!", "<?", "<html"]
            .iter()
            .any(|prefix| text.starts_with(prefix));
        if is_object || is_array {
            Some(OtherFormat::Json)
        } else if is_markup {
            Some(OtherFormat::Markup)
        } else if is_time_before("] ") || is_time_before(" - ") {
            Some(OtherFormat::Transcript)
        } else {
            None
        }
    }
}
