//! Reads `docs/reference/http.md`: its routes, tables and examples.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;

use serde_json::Value;

/// Returns a file of the crate `telegraft-cluster`.
pub(crate) fn source(path: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("..").join(path);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The page.
pub(crate) struct Page {
    text: String,
    pub(crate) routes: Vec<Route>,
}

/// The section of a route.
pub(crate) struct Route {
    /// The method and path, as `GET /v1/rooms/{room_id}/members`.
    pub(crate) name: String,
    pub(crate) text: String,
    /// The parameters that the section's chapter lists for all its routes.
    pub(crate) shared_parameters: Vec<String>,
}

impl Page {
    pub(crate) fn read() -> Page {
        let text = source("../docs/reference/http.md");
        let mut routes = Vec::new();
        for chapter in text.split("\n## ") {
            let mut sections = chapter.split("\n### `");
            let introduction = sections.next().unwrap_or_default();
            let shared_parameters = names(&table(introduction, "parameter"));
            for section in sections {
                let (name, text) = section.split_once('`').expect("a heading is one line");
                routes.push(Route {
                    name: name.to_owned(),
                    text: text.to_owned(),
                    shared_parameters: shared_parameters.clone(),
                });
            }
        }
        Page { text, routes }
    }

    /// The text of a chapter without sections.
    pub(crate) fn chapter(&self, title: &str) -> String {
        let begin = format!("\n## {title}\n");
        let (_, rest) = self.text.split_once(&begin).expect("the chapter exists");
        rest.split("\n## ").next().unwrap_or_default().to_owned()
    }

    /// The first table of the page whose first column has this title.
    pub(crate) fn table(&self, title: &str) -> Vec<Vec<String>> {
        table(&self.text, title)
    }
}

impl Route {
    pub(crate) fn method(&self) -> &str {
        self.name.split_once(' ').expect("a route has a method").0
    }

    pub(crate) fn path(&self) -> &str {
        self.name.split_once(' ').expect("a route has a path").1
    }

    /// The route without the names of ids, as `GET /v1/rooms/{}/members`.
    pub(crate) fn pattern(&self) -> String {
        self.name
            .replace("{room_id}", "{}")
            .replace("{user_id}", "{}")
            .replace("{node_id}", "{}")
    }

    /// A path of this route.
    pub(crate) fn example_path(&self) -> String {
        self.path()
            .replace("{room_id}", "1")
            .replace("{user_id}", "1")
            .replace("{node_id}", "1")
    }

    /// The table of this section whose first column has this title.
    pub(crate) fn table(&self, title: &str) -> Vec<Vec<String>> {
        table(&self.text, title)
    }

    /// The errors that this section lists, as `404 no-such-room`.
    pub(crate) fn errors(&self) -> BTreeSet<String> {
        let lists = self
            .text
            .lines()
            .filter_map(|line| line.strip_prefix("Errors: "));
        let errors = lists.flat_map(|list| list.split(", "));
        errors.map(|error| error.replace(['`', '.'], "")).collect()
    }

    /// The first column of a table, without backticks.
    pub(crate) fn names(&self, title: &str) -> Vec<String> {
        names(&self.table(title))
    }
}

fn names(rows: &[Vec<String>]) -> Vec<String> {
    rows.iter().map(|row| row[0].replace('`', "")).collect()
}

/// The rows of the first table whose first column has this title. There may be none.
fn table(text: &str, title: &str) -> Vec<Vec<String>> {
    let head = format!("| {title} |");
    text.lines()
        .skip_while(|line| !line.starts_with(&head))
        .skip(2)
        .take_while(|line| line.starts_with('|'))
        .map(|line| {
            let cells = line.trim_matches('|').split(" | ");
            cells.map(|cell| cell.trim().to_owned()).collect()
        })
        .collect()
}

/// The contents of the code blocks in a language.
fn blocks<'a>(text: &'a str, language: &str) -> Vec<&'a str> {
    let begin = format!("```{language}\n");
    let blocks = text.split(&begin).skip(1);
    blocks.filter_map(|rest| rest.split("```").next()).collect()
}

/// The `curl` commands in a text.
pub(crate) fn commands(text: &str) -> Vec<String> {
    let shell = blocks(text, "sh").concat().replace("\\\n", " ");
    let commands: Vec<String> = shell.lines().map(str::to_owned).collect();
    assert!(
        commands.iter().all(|line| line.starts_with("curl ")),
        "{shell}"
    );
    commands
}

/// The answers that a text shows.
pub(crate) fn answers(text: &str) -> Vec<Value> {
    let json = blocks(text, "json").concat();
    let answers = serde_json::Deserializer::from_str(&json).into_iter();
    answers
        .map(|answer| answer.unwrap_or_else(|error| panic!("{error}: {json}")))
        .collect()
}

/// The port of a `curl` command and the request that it sends.
pub(crate) fn request(command: &str) -> (u16, String) {
    let (mut url, mut method, mut headers, mut body) = (None, None, String::new(), None);
    // Text in quotes is one word.
    let mut words = Vec::new();
    for (nth, part) in command.split('\'').enumerate() {
        if nth % 2 == 0 {
            words.extend(part.split_whitespace());
        } else {
            words.push(part);
        }
    }
    let mut words = words.into_iter().skip(1);
    while let Some(word) = words.next() {
        match word {
            "-X" => method = words.next(),
            "-H" => headers.push_str(&format!("{}\r\n", words.next().unwrap())),
            "-d" => body = words.next(),
            address => url = address.strip_prefix("localhost:"),
        }
    }
    let (port, path) = url.expect("there is a URL").split_at(4);
    let method = method.unwrap_or(if body.is_some() { "POST" } else { "GET" });
    let body = body.unwrap_or_default();
    let length = body.len();
    let request = format!(
        "{method} {path} HTTP/1.1\r\nhost: localhost\r\ncontent-length: {length}\r\n{headers}\r\n{body}"
    );
    (port.parse().unwrap(), request)
}

/// The paths that the router knows, with `{}` for ids.
pub(crate) fn paths_of_the_router() -> BTreeSet<String> {
    let source = source("src/http/route.rs");
    let patterns = source.lines().filter_map(|line| {
        let (segments, _) = line.trim().strip_prefix('[')?.split_once("] => ")?;
        Some(segments.split(", "))
    });
    let paths: BTreeSet<String> = patterns
        .map(|segments| {
            segments
                .map(|segment| match segment.strip_prefix('"') {
                    Some(name) => format!("/{}", name.trim_end_matches('"')),
                    None => "/{}".to_owned(),
                })
                .collect()
        })
        .collect();
    assert!(paths.contains("/v1/rooms/{}/messages"), "{paths:?}");
    paths
}

/// All fields of a JSON value with their values, as `members[].name`. Of an array, the last element counts.
pub(crate) fn fields(value: &Value) -> BTreeMap<String, Value> {
    fn add(to: &mut BTreeMap<String, Value>, path: &str, value: &Value) {
        let children: Vec<(String, &Value)> = match value {
            Value::Object(object) => {
                let dot = if path.is_empty() { "" } else { "." };
                let fields = object.iter();
                fields
                    .map(|(name, value)| (format!("{path}{dot}{name}"), value))
                    .collect()
            }
            Value::Array(elements) => {
                let elements = elements.iter();
                elements.map(|value| (format!("{path}[]"), value)).collect()
            }
            _ => Vec::new(),
        };
        for (path, child) in children {
            if !path.ends_with("[]") {
                to.insert(path.clone(), child.clone());
            }
            add(to, &path, child);
        }
    }
    let mut all = BTreeMap::new();
    add(&mut all, "", value);
    all
}

/// All fields of a JSON value with their types.
pub(crate) fn field_types(value: &Value) -> BTreeMap<String, &'static str> {
    fields(value)
        .into_iter()
        .map(|(name, value)| (name, type_of(&value)))
        .collect()
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_u64() => "integer",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

/// Writes a number as the page does: `65,536`.
pub(crate) fn grouped(number: usize) -> String {
    let digits = number.to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push(',');
        }
        text.push(digit);
    }
    text
}
