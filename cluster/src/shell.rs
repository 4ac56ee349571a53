//! Writes commands that the user can paste into a shell.

use std::path::Path;

/// Returns `path` as one word for a shell.
pub fn quote(path: &Path) -> String {
    let text = path.display().to_string();
    if text
        .chars()
        .all(|char| char.is_ascii_alphanumeric() || "/._-".contains(char))
    {
        text
    } else {
        format!("'{}'", text.replace('\'', r"'\''"))
    }
}
