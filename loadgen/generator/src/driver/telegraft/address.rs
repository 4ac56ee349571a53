//! Parses the replica addresses of `--target`.

use std::str::FromStr;

use url::Url;

const EXAMPLE: &str = "write a replica's address as http://127.0.0.1:8351";

/// Why a text is not the address of a replica.
#[derive(Debug, thiserror::Error)]
pub enum AddressError {
    /// The text is empty.
    #[error("an address is empty: {EXAMPLE}")]
    Empty,
    /// The text is not a URL.
    #[error("{text:?} is not a URL ({reason}): {EXAMPLE}")]
    NotUrl {
        /// The text.
        text: String,
        /// The parser's error.
        reason: <Url as FromStr>::Err,
    },
    /// The URL has another scheme.
    #[error("{0:?} is not an HTTP address: {EXAMPLE}")]
    NotHttp(String),
    /// The URL has a path, a query or a user, too.
    #[error("{0:?} must have only a host and a port: {EXAMPLE}")]
    NotBare(String),
    /// The URL has no host.
    #[error("{0:?} has no host: {EXAMPLE}")]
    NoHost(String),
}

/// Parses the address of a replica as a user writes it, and returns it as `http://127.0.0.1:8351`.
///
/// # Errors
/// When it is not the address of an HTTP server.
pub fn parse_target(text: &str) -> Result<String, AddressError> {
    let text = text.trim();
    if text.is_empty() {
        return Err(AddressError::Empty);
    }
    let parsed = if text.contains("://") {
        Url::parse(text)
    } else {
        Url::parse(&format!("http://{text}"))
    };
    let url = parsed.map_err(|reason| AddressError::NotUrl {
        text: text.to_owned(),
        reason,
    })?;
    let scheme = url.scheme();
    if !matches!(scheme, "http" | "https") {
        return Err(AddressError::NotHttp(text.to_owned()));
    }
    let is_bare = url.path() == "/"
        && url.query().is_none()
        && url.fragment().is_none()
        && url.username().is_empty()
        && url.password().is_none();
    if !is_bare {
        return Err(AddressError::NotBare(text.to_owned()));
    }
    // The address always has its port, so that messages show which one was tried.
    match (url.host_str(), url.port_or_known_default()) {
        (Some(host), Some(port)) => Ok(format!("{scheme}://{host}:{port}")),
        _ => Err(AddressError::NoHost(text.to_owned())),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn addresses_are_parsed_as_users_write_them() {
        for (written, expected) in [
            ("http://127.0.0.1:8351", "http://127.0.0.1:8351"),
            ("http://127.0.0.1:8351/", "http://127.0.0.1:8351"),
            (" HTTP://LocalHost:8351 ", "http://localhost:8351"),
            ("localhost:8351", "http://localhost:8351"),
            ("10.0.0.7:8351", "http://10.0.0.7:8351"),
            ("http://[::1]:8351", "http://[::1]:8351"),
            ("https://h", "https://h:443"),
            ("http://node-1.example", "http://node-1.example:80"),
        ] {
            assert_eq!(parse_target(written).expect(written), expected);
        }
        for (written, reason) in [
            ("", "empty"),
            ("http://", "not a URL"),
            ("http://h:99999", "invalid port"),
            ("ftp://h", "not an HTTP address"),
            ("http://h:8351/v1/status", "only a host and a port"),
            ("http://h:8351?x=1", "only a host"),
            ("http://me:secret@h:8351", "only a host"),
        ] {
            let error = parse_target(written).expect_err(written).to_string();
            assert!(error.contains(reason), "{error}");
            assert!(error.contains("http://127.0.0.1:8351"), "{error}");
        }
    }
}
