//! The query parameters of a request.

use percent_encoding::percent_decode_str;
use strum::{Display, EnumString};
use telegraft_types::{Consistency, MAX_LIMIT};

use super::action::check_name;
use super::limits::DEFAULT_LIMIT;
use super::number::id;
use super::problem::{Failure, quote};
use super::route::{Read, Route};
use crate::chat::{Page, Query};

/// The name of a query parameter.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display, EnumString)]
#[strum(serialize_all = "snake_case")]
pub(super) enum Parameter {
    Name,
    After,
    Before,
    Limit,
    Consistency,
    MinIndex,
    Index,
}

impl Parameter {
    /// The query parameters that a route accepts.
    fn accepted_by(route: Route) -> &'static [Parameter] {
        use Parameter::{After, Before, Consistency, Index, Limit, MinIndex, Name};
        match route {
            Route::Read(Read::User | Read::Room) => &[Name, Consistency, MinIndex],
            Route::Read(Read::Members { .. } | Read::Inbox { .. }) => {
                &[After, Limit, Consistency, MinIndex]
            }
            Route::Read(Read::Messages { .. }) => &[After, Before, Limit, Consistency, MinIndex],
            Route::Digest => &[Index],
            Route::Write(_)
            | Route::Change(_)
            | Route::Socket
            | Route::Status
            | Route::Healthz
            | Route::Readyz
            | Route::Metrics => &[],
        }
    }
}

/// The values of a request's query parameters.
#[derive(Clone, Debug, Default)]
pub(super) struct Parameters {
    pub(super) name: Option<String>,
    pub(super) after: Option<u64>,
    pub(super) before: Option<u64>,
    pub(super) limit: Option<u64>,
    pub(super) consistency: Option<Consistency>,
    pub(super) min_index: Option<u64>,
    pub(super) index: Option<u64>,
}

/// A checked read: its query for the chat, and how fresh the answer must be.
#[derive(Clone, Debug)]
pub(super) struct ReadRequest {
    pub(super) query: Query,
    pub(super) consistency: Consistency,
    pub(super) min_index: u64,
}

impl Parameters {
    /// Parses the query of a URI. Refuses parameters that the route does not accept.
    pub(super) fn parse(query: Option<&str>, route: Route) -> Result<Self, Failure> {
        let mut parameters = Parameters::default();
        let Some(query) = query.filter(|query| !query.is_empty()) else {
            return Ok(parameters);
        };
        let allowed = Parameter::accepted_by(route);
        for pair in query.split('&') {
            let (name, value) = pair.split_once('=').unwrap_or((pair, ""));
            let parameter = name.parse().ok();
            let Some(parameter) = parameter.filter(|parameter| allowed.contains(parameter)) else {
                return Err(unknown(name, allowed));
            };
            let number = || id(name, value);
            let repeated = match parameter {
                Parameter::Name => parameters.name.replace(text(name, value)?).is_some(),
                Parameter::After => parameters.after.replace(number()?).is_some(),
                Parameter::Before => parameters.before.replace(number()?).is_some(),
                Parameter::Limit => parameters.limit.replace(number()?).is_some(),
                Parameter::Consistency => {
                    let consistency = consistency(value)?;
                    parameters.consistency.replace(consistency).is_some()
                }
                Parameter::MinIndex => parameters.min_index.replace(number()?).is_some(),
                Parameter::Index => parameters.index.replace(number()?).is_some(),
            };
            if repeated {
                return Err(Failure::bad_request(format!(
                    "the query parameter {name} is given twice"
                )));
            }
        }
        Ok(parameters)
    }

    /// Builds the request that `read` and these parameters describe.
    pub(super) fn request(self, read: Read) -> Result<ReadRequest, Failure> {
        Ok(ReadRequest {
            consistency: self.consistency.unwrap_or_default(),
            min_index: self.min_index.unwrap_or(0),
            query: self.query(read)?,
        })
    }

    fn query(self, read: Read) -> Result<Query, Failure> {
        let limit = self.limit()?;
        Ok(match read {
            Read::User => Query::UserNamed { name: self.name()? },
            Read::Room => Query::RoomNamed { name: self.name()? },
            Read::Members { room_id } => Query::Members {
                room_id,
                after: self.after.unwrap_or(0),
                limit,
            },
            Read::Messages { room_id } => Query::Messages {
                room_id,
                page: self.page()?,
                limit,
            },
            Read::Inbox { user_id } => Query::Inbox {
                user_id,
                after: self.after.unwrap_or(0),
                limit,
            },
        })
    }

    fn limit(&self) -> Result<usize, Failure> {
        let limit = match self.limit {
            None => return Ok(DEFAULT_LIMIT),
            Some(limit) => usize::try_from(limit).unwrap_or(usize::MAX),
        };
        if (1..=MAX_LIMIT).contains(&limit) {
            Ok(limit)
        } else {
            Err(Failure::bad_request(format!(
                "limit is {limit}: it must be between 1 and {MAX_LIMIT}"
            )))
        }
    }

    fn name(self) -> Result<String, Failure> {
        let name = self.name.ok_or_else(|| {
            Failure::bad_request("the query parameter name is missing: it names what to find")
        })?;
        check_name(&name)?;
        Ok(name)
    }

    fn page(&self) -> Result<Page, Failure> {
        match (self.after, self.before) {
            (None, None) => Ok(Page::Latest),
            (Some(seq), None) => Ok(Page::After(seq)),
            (None, Some(seq)) => Ok(Page::Before(seq)),
            (Some(_), Some(_)) => Err(Failure::bad_request(
                "after and before exclude each other: a page has one of them or none",
            )),
        }
    }
}

fn unknown(name: &str, allowed: &[Parameter]) -> Failure {
    let known = if allowed.is_empty() {
        "none is taken here".to_owned()
    } else {
        let names: Vec<String> = allowed.iter().map(Parameter::to_string).collect();
        format!("{} are taken here", names.join(", "))
    };
    Failure::bad_request(format!("unknown query parameter {}: {known}", quote(name)))
}

/// Decodes percent-encoded text. A `+` is a space, as in forms.
fn text(what: &str, encoded: &str) -> Result<String, Failure> {
    let wrong = |why| Failure::bad_request(format!("{what} is {}: {why}", quote(encoded)));
    // `percent_decode_str` would accept a % without its two digits.
    let has_digits = |rest: &str| rest.bytes().take(2).filter(u8::is_ascii_hexdigit).count() == 2;
    if !encoded.split('%').skip(1).all(has_digits) {
        return Err(wrong("two hexadecimal digits must follow each %"));
    }
    let bytes = percent_decode_str(&encoded.replace('+', " ")).collect();
    String::from_utf8(bytes).map_err(|_| wrong("decoded, it must be UTF-8"))
}

fn consistency(text: &str) -> Result<Consistency, Failure> {
    text.parse().map_err(|_| {
        Failure::bad_request(format!(
            "consistency is {}: it must be linearizable, lease or local",
            quote(text)
        ))
    })
}
