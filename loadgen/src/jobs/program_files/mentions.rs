//! Finds the names by which a script may refer to other files.

use std::collections::HashSet;
use std::path::Path;

use crate::hosts::programs::SCRIPT_EXTENSIONS;

/// The languages that need no import to use another file: a shell starts programs, Tcl has commands
/// like a shell, and Java finds the classes of its own package.
const LANGUAGES_WITHOUT_IMPORTS: [&str; 3] = ["sh", "tcl", "java"];
const COMMENT_STARTS: [&str; 5] = ["#", "//", "/*", "* ", "-- "];
const QUOTES: [char; 3] = ['"', '\'', '`'];

/// The words of a script outside its lines of comments.
#[derive(Default)]
pub(super) struct Mentions<'a> {
    pub(super) anywhere: HashSet<&'a str>,
    /// The words that may name code which the script loads.
    pub(super) imported: HashSet<&'a str>,
}

impl<'a> Mentions<'a> {
    /// `language` is the usual extension of the script.
    pub(super) fn find(script: &'a str, language: &str) -> Mentions<'a> {
        let needs_no_imports = LANGUAGES_WITHOUT_IMPORTS.contains(&language);
        let mut mentions = Mentions::default();
        let mut open_parentheses = 0_usize;
        let mut continues_import = false;
        for line in script.lines().map(str::trim) {
            if COMMENT_STARTS.iter().any(|start| line.starts_with(start)) {
                continue;
            }
            mentions.anywhere.extend(names(line));
            if !(needs_no_imports || continues_import || imports(line)) {
                let paths = line.split(QUOTES).filter(|text| is_script_path(text));
                mentions.imported.extend(paths.flat_map(names));
                continue;
            }
            mentions.imported.extend(names(line));
            // A list of imports may span lines, unlike a call such as `require("http").serve(`.
            if continues_import
                || ["from ", "import ", "("]
                    .iter()
                    .any(|start| line.starts_with(start))
            {
                open_parentheses += line.matches('(').count();
                open_parentheses = open_parentheses.saturating_sub(line.matches(')').count());
                continues_import = open_parentheses > 0 || line.ends_with('\\');
            }
        }
        mentions
    }
}

/// Whether a line imports or requires, also as in `import_module` or `require_relative`.
fn imports(line: &str) -> bool {
    let mut words = line.split(|c: char| !c.is_alphanumeric());
    words.any(|word| matches!(word, "import" | "require"))
}

/// Whether a quoted text is the path of a script, as in `export * from "./log"` or
/// `include("log.jl")`.
fn is_script_path(text: &str) -> bool {
    let extension = Path::new(text).extension().unwrap_or_default();
    let has_extension = SCRIPT_EXTENSIONS.iter().any(|known| extension == *known);
    !text.contains(' ') && (has_extension || text.starts_with("./"))
}

/// Splits a text into names: `raft-log.js` gives itself, `raft-log` and `js`.
fn names(text: &str) -> impl Iterator<Item = &str> {
    let words = text.split(|c: char| !c.is_alphanumeric() && !"_-.".contains(c));
    words.flat_map(|word| word.split('.').chain([word]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_an_import_or_a_path_names_a_module() {
        for (language, script, is_imported) in [
            ("py", "import os, log", true),
            ("py", "from store import (\n  disk,\n  log,\n)", true),
            ("py", "import os, \\\n  log", true),
            ("py", "importlib.import_module('log')", true),
            ("py", "Popen([sys.executable, 'log.py'])", true),
            ("js", "import {\n  Log,\n} from './log.js';", true),
            ("js", "export * from './log';", true),
            ("rb", "require_relative 'log'", true),
            ("clj", "(:require [store.disk]\n  [store.log])", true),
            ("jl", "include(\"log.jl\")", true),
            ("java", "log.append(entry);", true),
            ("sh", "exec log", true),
            ("py", "from os import (\n  path,\n)\nlog = []", false),
            ("py", "# import log", false),
            ("py", "add_argument('--log', required=True)", false),
            ("py", "print('now run log.py')", false),
            ("js", "require('http').serve(() => {\n  log();\n});", false),
        ] {
            let mentions = Mentions::find(script, language);
            assert_eq!(mentions.imported.contains("log"), is_imported, "{script}");
        }
    }
}
