//! The secrets that clients send.

use hyper::header::HeaderValue;
use subtle::ConstantTimeEq;

use super::contents::Contents;
use super::files::CertsError;

/// The shortest and the longest token, in bytes. A shorter one could be guessed.
const TOKEN_BYTES: std::ops::RangeInclusive<usize> = 16..=1024;

/// What a token allows. A greater right includes the lesser one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Right {
    /// To use the chat, and to read the replicas' status and metrics.
    Chat,
    /// To change the members and the leader, too.
    Admin,
}

impl Right {
    /// The file with the token that has this right.
    pub fn file(self) -> &'static str {
        match self {
            Right::Chat => "token",
            Right::Admin => "admin-token",
        }
    }
}

#[derive(Clone)]
pub(super) struct Token(Vec<u8>);

impl std::fmt::Debug for Token {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Token")
    }
}

impl Token {
    pub(super) fn of(contents: &Contents, right: Right) -> Result<Token, CertsError> {
        let text = contents.text(right.file());
        let token = text.as_bytes().trim_ascii();
        if TOKEN_BYTES.contains(&token.len()) && token.iter().all(u8::is_ascii_graphic) {
            return Ok(Token(token.to_vec()));
        }
        let (least, most) = TOKEN_BYTES.into_inner();
        let why = format!("a token is one word of {least} to {most} ASCII characters");
        Err(contents.invalid(right.file(), why))
    }

    /// Whether `given` is this token. The time of the comparison depends only on the lengths.
    pub(super) fn is(&self, given: &[u8]) -> bool {
        self.0.ct_eq(given).into()
    }

    pub(super) fn equals(&self, other: &Token) -> bool {
        self.is(&other.0)
    }

    /// The header `Authorization`.
    pub(super) fn header(&self) -> HeaderValue {
        let value = HeaderValue::from_bytes(&[b"Bearer ", self.0.as_slice()].concat());
        let mut value = value.expect("a token has only visible characters");
        value.set_sensitive(true);
        value
    }
}
