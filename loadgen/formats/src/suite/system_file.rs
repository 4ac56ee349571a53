//! Reads a system file, which says how to start a user's own program. `docs/your-system.md`
//! describes it.

use std::path::{self, Component, Path};

use toml::de::DeTable;

use super::SuiteError;
use super::document::{Invalid, Item, Table};
use super::source::Source;
use crate::systems::template::placeholders;
use crate::systems::{OPTIONAL_PARTS, Promise, System, SystemFile, in_path};
use crate::workload::names::{check_plain, did_you_mean};

const KEYS: [&str; 5] = ["name", "command", "peer", "has", "files"];
const COMMAND_EXAMPLE: &str = r#"["python3", "node.py", "{listen}", "{data_dir}"]"#;
const DEFAULT_PEER: &str = "{id}={address}";
/// The most items in `command`, `files` or `has`.
const MAX_LIST_ITEMS: usize = 1000;

/// Reads the file at `path`. Its content stays in memory until the process ends.
///
/// # Errors
/// The error with its file and line.
pub fn load_system(path: &Path) -> Result<System, SuiteError> {
    let source = Source::read(path)?;
    let absolute = path::absolute(path).map_err(|error| SuiteError::Unreadable {
        path: path.to_owned(),
        reason: error.to_string(),
    })?;
    let directory = absolute.parent().expect("a file is in a directory");
    let document = source.parse()?;
    let table = Table::root(&document);
    let read = || {
        table.allow_only(&KEYS)?;
        table.read("files", read_files)?;
        Ok(SystemFile {
            name: read_name(&table.required("name", "name = \"my-raft\"")?)?,
            command: read_command(
                &table.required("command", &format!("command = {COMMAND_EXAMPLE}"))?,
                directory,
            )?,
            peer: table
                .read("peer", read_peer)?
                .unwrap_or_else(|| DEFAULT_PEER.to_owned()),
            has: table.read("has", read_capabilities)?.unwrap_or_default(),
            path: path.to_owned(),
            directory: directory.to_owned(),
            text: source.text.clone(),
        })
    };
    let file = source.located(read())?;
    // The public API forces this leak: `System` is `Copy`, and `System::name` returns
    // `&'static str`. So a `System` cannot own its file.
    Ok(System::File(Box::leak(Box::new(file))))
}

/// Rejects a system file that was given as a suite or a workload.
pub(super) fn reject(source: &Source, table: &Table<'_>) -> Result<(), SuiteError> {
    let Some(command) = table.get("command") else {
        return Ok(());
    };
    let message = "`command` belongs in a system file, not in a suite or workload. Pass a system file with --system-file, as in `telegraft bench write-heavy --system-file FILE`";
    Err(source.error_at(command.offset, message))
}

impl SystemFile {
    /// Returns the paths that `files` lists. They come from the text, because this struct cannot
    /// gain a field.
    pub fn listed_files(&self) -> Vec<String> {
        let Ok(document) = DeTable::parse(&self.text) else {
            return Vec::new();
        };
        let listed = Table::root(&document).read("files", read_files);
        listed.ok().flatten().unwrap_or_default()
    }
}

fn read_files(item: &Item<'_>) -> Result<Vec<String>, Invalid> {
    if item.is_empty_list() {
        return Ok(Vec::new());
    }
    let read_path = |item: &Item<'_>| {
        let text = item.text("a path in quotes")?;
        let mut parts = Path::new(text).components();
        let is_inside = parts.all(|part| matches!(part, Component::Normal(_) | Component::CurDir));
        if text.is_empty() || !is_inside {
            return Err(item.invalid(format!(
                "{text:?} is not below this file's directory: write a relative path without \"..\""
            )));
        }
        Ok(text.to_owned())
    };
    let items = item.list(MAX_LIST_ITEMS, r#"["lib", "config.json"]"#)?;
    items.iter().map(read_path).collect()
}

fn read_name(item: &Item<'_>) -> Result<String, Invalid> {
    let name = item.text("a string, such as \"my-raft\"")?;
    check_plain("system", name).map_err(|error| item.invalid(error.to_string()))?;
    if name.starts_with('-') {
        let why = "a name cannot begin with '-': shells take it for an option, and spreadsheets for a formula";
        return Err(item.invalid(why));
    }
    if name.to_ascii_lowercase().parse::<System>().is_ok() {
        return Err(item.invalid(format!(
            "{name:?} is the name of a built-in system: choose another, such as \"my-{name}\""
        )));
    }
    Ok(name.to_owned())
}

fn read_command(item: &Item<'_>, directory: &Path) -> Result<Vec<String>, Invalid> {
    let words = item.list(MAX_LIST_ITEMS, COMMAND_EXAMPLE)?;
    let known = [&SystemFile::IN_COMMAND[..], &SystemFile::ADDRESS_PARTS].concat();
    let read_word = |word: &Item<'_>| read_template(word, &known);
    let words: Vec<String> = words.iter().map(read_word).collect::<Result<_, _>>()?;
    let program = &words[0];
    let is_found = program.contains('/') || in_path(program).is_some();
    if !is_found && directory.join(program).is_file() {
        return Err(item.invalid(format!(
            "{program:?} is not in PATH: write \"./{program}\", or put its interpreter before it"
        )));
    }
    if program.contains(' ') && !directory.join(program).is_file() {
        return Err(item.invalid(format!(
            "there is no program {program:?}. No shell splits the command, so write each argument as a separate string, as in {COMMAND_EXAMPLE}"
        )));
    }
    let has_listen_placeholder = |word: &String| placeholders(word).any(|name| name == "listen");
    if !words.iter().any(has_listen_placeholder) {
        let why = "the command has no {listen}, so the program cannot know the HOST:PORT to serve HTTP on";
        return Err(item.invalid(why));
    }
    Ok(words)
}

fn read_peer(item: &Item<'_>) -> Result<String, Invalid> {
    read_template(item, &SystemFile::IN_PEER)
}

/// Reads a text whose placeholders are all `known`.
fn read_template(item: &Item<'_>, known: &[&str]) -> Result<String, Invalid> {
    let text = item.text("a string")?;
    if text.contains('\0') {
        return Err(item.invalid("a program cannot get an argument with U+0000"));
    }
    let Some(name) = placeholders(text).find(|name| !known.contains(name)) else {
        return Ok(text.to_owned());
    };
    let suggestion = did_you_mean(name, known.iter().copied());
    let full_stop = if suggestion.is_empty() { "." } else { "" };
    Err(item.invalid(format!(
        "unknown placeholder {{{name}}}{suggestion}{full_stop} Known here: {{{}}}",
        known.join("}, {")
    )))
}

fn read_capabilities(item: &Item<'_>) -> Result<Vec<Promise>, Invalid> {
    if item.is_empty_list() {
        return Ok(Vec::new());
    }
    let names = OPTIONAL_PARTS.map(|(name, _)| name);
    let mut listed = Vec::new();
    for capability in item.list(MAX_LIST_ITEMS, "[\"sessions\"]")? {
        listed.push(capability.name_among("part", &names)?);
    }
    if listed.contains(&"inbox") && !listed.contains(&"accounts") {
        let why = "\"inbox\" needs \"accounts\": an inbox has the messages of the rooms that its user has joined";
        return Err(item.invalid(why));
    }
    Ok(OPTIONAL_PARTS
        .into_iter()
        .filter(|(name, _)| listed.contains(name))
        .map(|(_, promise)| promise)
        .collect())
}
