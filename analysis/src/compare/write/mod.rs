//! Writes comparisons for readers.
//!
//! | file | contents |
//! |---|---|
//! | `sentence.rs`, `change.rs` | the result in one sentence, and changes in words |
//! | `terminal.rs`, `layout.rs` | text with 80 columns |
//! | `table.rs`, `plot.rs`, `page.rs` | a Markdown page with its table and its plot |
//! | `json.rs` | JSON |

mod change;
mod json;
mod layout;
mod page;
mod plot;
mod sentence;
mod table;
mod terminal;

pub(super) use change::change_and_interval;

use super::comparison::{Compared, Comparison};

impl Comparison {
    /// Lists what the table does not contain, and why. Names at most this many configurations in a line,
    /// and counts the others.
    fn left_out(&self, most_names: usize) -> Vec<String> {
        let mut lines = Vec::new();
        for of_side in self.unpaired.chunk_by(|one, other| one.side == other.side) {
            let why = match self.what {
                Compared::Sides | Compared::Trend => format!("only in {}", of_side[0].side),
                Compared::Setting(setting) => {
                    let setting = setting.name();
                    format!("no other configuration differs in {setting} alone")
                }
                Compared::Halves => "no odd and even trials that count".to_owned(),
            };
            let names = of_side.iter().map(|one| one.configuration.clone());
            let mut names: Vec<String> = names.take(most_names).collect();
            if of_side.len() > most_names {
                names.push(format!("and {} more", of_side.len() - most_names));
            }
            lines.push(format!("{why}: {}", names.join("; ")));
        }
        let inside = matches!(self.what, Compared::Setting(_) | Compared::Halves);
        let of = |side: &str| {
            if inside {
                String::new()
            } else {
                format!(" ({side})")
            }
        };
        for one in &self.invalid {
            let side = of(one.side);
            lines.push(format!("{}{side} does not count: {}", one.run, one.why));
        }
        for (side, problem) in &self.problems {
            lines.push(format!("{problem}{}", of(side)));
        }
        lines
    }
}
