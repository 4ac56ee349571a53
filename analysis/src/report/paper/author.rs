//! Reads what the author has written in the paper's directory. Nothing here changes a file.

use std::fs;
use std::path::{Path, PathBuf};

use super::conditionals::without_comment;
use super::generated::{entries, is_foreign};
use super::latex::GENERATED;
use crate::report::outline::names::{Name, Written, macro_prefix};

/// What an author's file on an experiment is for.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    /// It takes the place of the generated subsection.
    Subsection,
    Discussion,
}

impl Role {
    pub(super) fn prefix(self) -> &'static str {
        match self {
            Role::Subsection => "experiment-",
            Role::Discussion => "discussion-",
        }
    }

    pub(super) fn file(self, experiment: &str) -> String {
        format!("{}{experiment}.tex", self.prefix())
    }
}

impl Name {
    /// Returns the name of the generated subsection, without its extension.
    pub(super) fn subsection(&self) -> String {
        format!("{}{}", Role::Subsection.prefix(), self.id)
    }

    /// Returns the files that its subsection inputs as discussions.
    pub(super) fn discussions(&self) -> Vec<String> {
        let names = self.discussed.iter();
        names.map(|name| Role::Discussion.file(name)).collect()
    }
}

/// The author's files on experiments, beside `main.tex`.
pub(super) struct AuthorFiles {
    pub(super) directory: PathBuf,
    /// Each with the name of its experiment.
    pub(super) files: Vec<(Role, String)>,
}

impl AuthorFiles {
    pub(super) fn find(directory: &Path) -> AuthorFiles {
        let mut paths = entries(directory);
        paths.sort();
        let mut files = Vec::new();
        for role in [Role::Subsection, Role::Discussion] {
            let names = paths.iter().filter_map(|path| path.file_name()?.to_str());
            let experiments =
                names.filter_map(|name| name.strip_prefix(role.prefix())?.strip_suffix(".tex"));
            files.extend(experiments.map(|experiment| (role, experiment.to_owned())));
        }
        AuthorFiles {
            directory: directory.to_owned(),
            files,
        }
    }

    pub(super) fn has(&self, role: Role, experiment: &str) -> bool {
        self.files.contains(&(role, experiment.to_owned()))
    }

    /// Whether a file has a label or a macro with the name of its experiment.
    pub(super) fn uses_own_name(&self, role: Role, experiment: &str) -> bool {
        let text = read_text(&self.directory.join(role.file(experiment)));
        text.contains(&format!("-{experiment}}}"))
            || text.contains(&format!("\\{}", macro_prefix(experiment)))
    }

    pub(super) fn written(&self) -> Written {
        let names = |wanted| {
            let files = self.files.iter().filter(|(role, _)| *role == wanted);
            files.map(|(_, name)| name.clone()).collect()
        };
        Written {
            subsections: names(Role::Subsection),
            discussions: names(Role::Discussion),
        }
    }
}

/// The commands of the author's text that the generated files must respect.
pub(super) struct Manuscript<'a> {
    directory: &'a Path,
    /// The arguments of `\input` and `\include`, without `.tex`.
    inputs: Vec<String>,
    /// The discussions that any command names. They are read last.
    discussions: Vec<String>,
    /// The name and the text of each file of the author that the paper inputs.
    pub(super) files: Vec<(String, String)>,
}

impl<'a> Manuscript<'a> {
    /// Reads `main.tex`, or else the `template` for it, and the author's files on these experiments.
    pub(super) fn read(author: &'a AuthorFiles, template: &str, names: &[&Name]) -> Self {
        let directory = &author.directory;
        let mut manuscript = Manuscript {
            directory,
            inputs: Vec::new(),
            discussions: Vec::new(),
            files: Vec::new(),
        };
        for name in names {
            if author.has(Role::Subsection, &name.id) {
                manuscript.add_file(&name.subsection());
            } else {
                manuscript.discussions.extend(name.discussions());
            }
        }
        if directory.join("main.tex").exists() {
            manuscript.add_file("main");
        } else {
            manuscript.add_text(template);
        }
        for discussion in std::mem::take(&mut manuscript.discussions) {
            manuscript.add_file(&discussion);
        }
        manuscript
    }

    /// Adds a file, and the author's files that it inputs.
    fn add_file(&mut self, name: &str) {
        let name = name
            .trim()
            .trim_start_matches("./")
            .trim_end_matches(".tex");
        // A file may input itself.
        if self.has_input(name) {
            return;
        }
        self.inputs.push(name.to_owned());
        let file = format!("{name}.tex");
        let path = self.directory.join(&file);
        if Path::new(name).starts_with(GENERATED) || !path.is_file() {
            return;
        }
        let text = read_text(&path);
        self.add_text(&text);
        self.files.push((file, text));
    }

    fn add_text(&mut self, text: &str) {
        for line in text.lines().map(without_comment) {
            let opening = format!("{{{}", Role::Discussion.prefix());
            let ids = arguments(line, &opening).map(|id| id.trim_end_matches(".tex"));
            self.discussions
                .extend(ids.map(|id| Role::Discussion.file(id)));
            for name in arguments(line, "\\input{").chain(arguments(line, "\\include{")) {
                self.add_file(name);
            }
        }
    }

    pub(super) fn has_input(&self, file: &str) -> bool {
        let name = file.trim_end_matches(".tex");
        self.inputs.iter().any(|known| known == name)
    }

    /// Returns the experiments whose generated subsection the text inputs, but that have none of
    /// these names.
    pub(super) fn former_experiments(&self, names: &[&Name]) -> Vec<&str> {
        let beginning = format!("{GENERATED}/{}", Role::Subsection.prefix());
        // TeX may ignore the case of a file's name, so one with capitals may be a current experiment.
        let is_in_name = |c: char| matches!(c, 'a'..='z' | '0'..='9' | '-');
        let inputs = self.inputs.iter();
        inputs
            .filter(|input| !is_foreign(&self.directory.join(format!("{input}.tex"))))
            .filter_map(|input| input.strip_prefix(&beginning))
            .filter(|id| !id.is_empty() && id.chars().all(is_in_name))
            .filter(|id| names.iter().all(|name| name.id != *id))
            .collect()
    }

    /// Whether the text inputs a generated file whose name begins like this.
    pub(super) fn inputs(&self, beginning: &str) -> bool {
        let beginning = format!("{GENERATED}/{beginning}");
        self.inputs.iter().any(|name| name.starts_with(&beginning))
    }
}

fn read_text(path: &Path) -> String {
    String::from_utf8_lossy_owned(fs::read(path).unwrap_or_default())
}

/// Returns the arguments of a command, each up to its first macro.
fn arguments<'t>(line: &'t str, opening: &'t str) -> impl Iterator<Item = &'t str> {
    let rests = line.split(opening).skip(1);
    rests.filter_map(|rest| rest.split(['}', '\\']).next())
}
