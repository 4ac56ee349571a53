//! Outside its tests, a module uses only the modules that its front page lists before it.

use std::path::{Path, PathBuf};

use proc_macro2::{Delimiter, TokenStream, TokenTree};

use crate::{quoted, read, repository, table};

/// Each is a crate's sources, and the path of a module with a table of layers.
const FRONT_PAGES: [(&str, &[&str]); 6] = [
    ("analysis/import/src", &[]),
    ("analysis/src", &[]),
    ("analysis/src", &["report"]),
    ("cluster/src", &[]),
    ("loadgen/src", &[]),
    ("loadgen/src", &["jobs"]),
];

/// The segments of a path, such as `super::cells::ms`.
type Segments = Vec<String>;

/// What a file has outside its tests.
#[derive(Default)]
struct Source {
    /// The modules that it declares, and that have files of their own.
    modules: Vec<String>,
    /// Its paths, with those in `{…}` spelled out.
    paths: Vec<Segments>,
}

impl Source {
    fn read(file: &Path) -> Source {
        let mut source = Source::default();
        source.scan(read(file).parse().expect("rustc has read it"), &[]);
        source
    }

    /// `prefix` is the path in front of the braces around `tokens`.
    fn scan(&mut self, tokens: TokenStream, prefix: &[String]) {
        let mut tokens = tokens.into_iter().peekable();
        let mut path = prefix.to_vec();
        // The number of colons since the last other token.
        let mut colons = 0;
        while let Some(token) = tokens.next() {
            if matches!(&token, TokenTree::Punct(sign) if sign.as_char() == ':') {
                colons += 1;
                continue;
            }
            if std::mem::take(&mut colons) != 2 {
                self.paths
                    .push(std::mem::replace(&mut path, prefix.to_vec()));
            }
            match token {
                TokenTree::Ident(word) if word == "mod" => {
                    let name = tokens.next().expect("a module has a name");
                    if tokens.peek().is_some_and(|next| next.to_string() == ";") {
                        self.modules.push(name.to_string());
                    }
                }
                TokenTree::Ident(word) => path.push(word.to_string()),
                TokenTree::Group(group) if group.to_string().replace(' ', "") == "[cfg(test)]" => {
                    tokens.find(ends_item);
                }
                TokenTree::Group(group) => self.scan(group.stream(), &path),
                _ => {}
            }
        }
        self.paths.push(path);
    }
}

fn ends_item(token: &TokenTree) -> bool {
    match token {
        TokenTree::Group(group) => group.delimiter() == Delimiter::Brace,
        TokenTree::Punct(sign) => sign.as_char() == ';',
        _ => false,
    }
}

fn file_of(sources: &Path, module: &[String]) -> PathBuf {
    let path = sources.join(module.join("/"));
    let candidates = [
        path.join("lib.rs"),
        path.join("mod.rs"),
        path.with_extension("rs"),
    ];
    let file = candidates.into_iter().find(|file| file.is_file());
    file.unwrap_or_else(|| panic!("{module:?} has no file"))
}

/// Returns the path from the crate's root, if `path` begins with `crate` or `super` in `module`.
fn resolve(module: &[String], path: &[String]) -> Option<Segments> {
    let ups = path
        .iter()
        .take_while(|segment| *segment == "super")
        .count();
    match path.split_first()? {
        (first, rest) if first == "crate" => Some(rest.to_vec()),
        _ if ups > 0 => Some([&module[..module.len().saturating_sub(ups)], &path[ups..]].concat()),
        _ => None,
    }
}

/// Returns the imports of later layers in the modules below `parent`.
fn upward_imports(sources: &Path, parent: &[String]) -> Vec<String> {
    let front_page = file_of(sources, parent);
    let text = read(&front_page);
    let rows = table(&text, &["module", "layer"]);
    let layers: Vec<&str> = rows
        .iter()
        .flat_map(|cells| quoted(cells[0]))
        .map(|name| name.trim_suffix(".rs").trim_suffix("/"))
        .collect();
    let front = Source::read(&front_page);
    let mut declared = front.modules.clone();
    let mut listed = layers.clone();
    declared.sort_unstable();
    listed.sort_unstable();
    assert_eq!(listed, declared, "the table in {}", front_page.display());

    let rank = |name: &String| layers.iter().position(|layer| layer == name);
    // An item that the front page imports from a layer belongs to that layer.
    let rank_of_item = |name: &String| {
        let mut imports = front.paths.iter().filter(|path| path.last() == Some(name));
        rank(name).or_else(|| imports.find_map(|path| rank(&path[0])))
    };
    let child = |module: &[String], name: String| [module, &[name]].concat();
    let mut pending: Vec<Segments> = declared
        .into_iter()
        .map(|name| child(parent, name))
        .collect();
    let mut found = Vec::new();
    while let Some(module) = pending.pop() {
        let file = file_of(sources, &module);
        let source = Source::read(&file);
        for path in source
            .paths
            .iter()
            .filter_map(|path| resolve(&module, path))
        {
            if let Some([name, ..]) = path.strip_prefix(parent)
                && rank_of_item(name) > rank(&module[parent.len()])
            {
                found.push(format!("{} uses {}", file.display(), path.join("::")));
            }
        }
        pending.extend(source.modules.into_iter().map(|name| child(&module, name)));
    }
    found
}

#[test]
fn each_module_uses_only_the_layers_before_it() {
    let mut found = Vec::new();
    for (sources, module) in FRONT_PAGES {
        let module: Segments = module.iter().map(ToString::to_string).collect();
        found.extend(upward_imports(&repository(sources), &module));
    }
    found.sort();
    found.dedup();
    assert!(found.is_empty(), "{}", found.join("\n"));
}

#[test]
fn upward_imports_are_found_in_each_form_but_not_in_tests() {
    let sources = tempfile::tempdir().unwrap();
    let write = |file, text| std::fs::write(sources.path().join(file), text).unwrap();
    let table = "//! | module |\n//! |---|\n//! | `low`, `high` |\n";
    write(
        "lib.rs",
        format!("{table}mod high; mod low; pub use high::Exported;"),
    );
    write("high.rs", "use crate::low::Allowed;".to_owned());
    let low = r#"
        use crate::{Exported, high::{Nested}};
        /// [`crate::high::InComment`]
        fn call() { super::high::inline("crate::high::InText") }
        #[cfg(test)]
        mod tests { use crate::high::InTest; }
        use crate::high::AfterTest;
    "#;
    write("low.rs", low.to_owned());
    let found = upward_imports(sources.path(), &[]);
    let mut used: Vec<&str> = found
        .iter()
        .filter_map(|line| line.rsplit([' ', ':']).next())
        .collect();
    used.retain(|name| *name != "high");
    used.dedup();
    assert_eq!(used, ["Exported", "Nested", "inline", "AfterTest"]);
}
