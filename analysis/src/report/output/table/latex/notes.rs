//! Writes the notes below a table, the comments with their long form, and the symbols of marks.

use super::escape::marked_up;
use super::macro_name;
use crate::prose::{join_non_empty, text_if};
use crate::report::document::{ShortNotes, Table, Text};

/// Longer notes fill many lines, which are hard to read if they are centred.
const MAX_CENTRED_CHARS: usize = 320;

/// The notes of a table.
pub(super) struct Notes {
    /// The beginning of the names of its macros.
    prefix: String,
    short: ShortNotes,
    whole: Vec<Text>,
}

impl Notes {
    pub(super) fn new(table: &Table) -> Notes {
        Notes {
            prefix: macro_name(&table.name),
            short: table.short_notes(),
            whole: table.whole_notes(),
        }
    }

    /// Returns the lines of comments that tell authors what they can replace, and all that is not printed.
    pub(super) fn comments(&self) -> String {
        let prefix = &self.prefix;
        let advice = format!(
            "To replace a text, define its macro before \\input: \\{prefix}Caption, \\{prefix}Note (the trials) or \
             \\{prefix}Marks (the set-up, the marks and the caveats)."
        );
        // Each note is LaTeX on one line, so that an author can move it into the text.
        let texts = self.whole.iter().map(prose);
        let lines = [advice].into_iter().chain(texts);
        lines.map(|line| format!("% {line}\n")).collect()
    }

    /// Returns what follows the last row. The layout adds a sentence on its `intervals`.
    pub(super) fn below(&self, intervals: &str) -> String {
        let ShortNotes {
            set_up,
            trials,
            marks,
            caveats,
        } = &self.short;
        let prefix = &self.prefix;
        let set_up = prose(&Text::plain(set_up));
        let trials = join_non_empty([trials.clone(), intervals.to_owned()], " ");
        let trials = prose(&Text::plain(trials));
        let marks = marks.iter().map(|mark| {
            let reason = prose(&Text::plain(&mark.reason));
            format!("{}{reason}.", superscript(&[mark.symbol]))
        });
        let marks = join_non_empty(marks.chain(caveats.iter().map(prose)), "\n");
        let set_up = text_if(
            !set_up.is_empty(),
            format!("\\ifdefined\\{prefix}Marks\\else\n{set_up}\\par\n\\fi\n"),
        );
        // An author's note alone must not leave the intervals without a name.
        let intervals = text_if(
            !intervals.is_empty(),
            format!(
                "\\ifdefined\\{prefix}Note\\ifdefined\\{prefix}Marks\\else\n{}\\par\n\\fi\\fi\n",
                prose(&Text::plain(intervals))
            ),
        );
        let alignment = if self.chars() > MAX_CENTRED_CHARS {
            "raggedright"
        } else {
            "centering"
        };
        format!(
            "\\par\\smallskip\n\\begin{{minipage}}{{\\linewidth}}\n\\{alignment}\\footnotesize\n{set_up}{intervals}\
             \\providecommand{{\\{prefix}Note}}{{{trials}}}\n\
             \\providecommand{{\\{prefix}Marks}}{{{marks}}}\n\
             \\{prefix}Note\\par\n\\{prefix}Marks\\par\n\\end{{minipage}}\n"
        )
    }

    /// Returns the number of printed characters.
    pub(super) fn chars(&self) -> usize {
        let short = &self.short;
        let reasons = short.marks.iter().map(|mark| mark.reason.clone());
        let texts = reasons.chain(short.caveats.iter().map(Text::content));
        let texts = texts.chain([short.set_up.clone(), short.trials.clone()]);
        texts.map(|text| text.chars().count()).sum()
    }
}

fn prose(text: &Text) -> String {
    marked_up(text.clone().unmarked().spans())
}

/// The signs come from the math fonts, because those of the text are bitmaps without cm-super.
pub(super) fn superscript(symbols: &[char]) -> String {
    if symbols.is_empty() {
        return String::new();
    }
    let command = |symbol: &char| match symbol {
        '†' => "\\dagger".to_owned(),
        '‡' => "\\ddagger".to_owned(),
        '§' => "\\mathsection".to_owned(),
        '¶' => "\\mathparagraph".to_owned(),
        '#' => "\\#".to_owned(),
        letter => format!("\\mathrm{{{letter}}}"),
    };
    let commands: String = symbols.iter().map(command).collect();
    format!("$^{{{commands}}}$")
}
