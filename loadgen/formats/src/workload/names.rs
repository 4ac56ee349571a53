//! Names: which ones are allowed, and suggestions for misspelt ones.

use strum::VariantNames;

/// The longest name, so that a file name has room for the rest of a run's id.
const MAX_NAME_CHARS: usize = 100;

/// A name that cannot be part of a file name.
#[derive(Debug, thiserror::Error)]
#[error(
    "the name of the {what}, {name:?}, becomes part of file names: 1 to {MAX_NAME_CHARS} letters, digits, \
     '_' and '-' only"
)]
pub struct NotPlain {
    /// `suite`, `workload` or `part`.
    what: &'static str,
    name: String,
}

/// Checks the name of a suite, a workload or a part. All of them become part of file names.
///
/// # Errors
/// The name has other characters than ASCII letters, digits, `_` and `-`, none or too many.
pub(crate) fn check_plain(what: &'static str, name: &str) -> Result<(), NotPlain> {
    if is_plain(name) {
        return Ok(());
    }
    let name = name.to_owned();
    Err(NotPlain { what, name })
}

fn is_plain(name: &str) -> bool {
    let allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '_' | '-');
    !name.is_empty() && name.len() <= MAX_NAME_CHARS && name.chars().all(allowed)
}

/// Returns the name of the suite or workload in a file: the file's name without its extension, made
/// plain if necessary, as `grosse-last-v1-2` for `Große Last v1.2`.
pub fn of_file(stem: &str) -> String {
    if is_plain(stem) {
        return stem.to_owned();
    }
    match slug::slugify(stem) {
        // Nothing is left of the name. `check_plain` refuses the original and shows it.
        name if name.is_empty() => stem.to_owned(),
        name => name,
    }
}

/// A text that names no value of an enum.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error(
    "{text:?} is none of {}{}",
    known.join(", "),
    did_you_mean(text, known.iter().copied())
)]
pub struct UnknownName {
    text: String,
    known: &'static [&'static str],
}

impl UnknownName {
    /// The error for `text`, which is none of the names of `T`.
    pub fn among<T: VariantNames>(text: &str) -> Self {
        UnknownName {
            text: text.to_owned(),
            known: T::VARIANTS,
        }
    }
}

/// Returns `, did you mean "…"?` if one of `known` is similar to `name`, or else an empty text.
pub(crate) fn did_you_mean<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> String {
    match nearest(name, known) {
        Some(similar) => format!(", did you mean {similar:?}?"),
        None => String::new(),
    }
}

/// Returns the name in `known` that is most similar to `name`. At most one letter in three may
/// differ, or one in a shorter name.
pub(crate) fn nearest<'a>(name: &str, known: impl IntoIterator<Item = &'a str>) -> Option<&'a str> {
    /// The longest name that is compared. A longer one resembles no known name, and comparing it
    /// would take long.
    const MAX_BYTES: usize = 64;
    if name.len() > MAX_BYTES {
        return None;
    }
    let normalized = |text: &str| text.to_lowercase().replace('_', "-");
    let name = normalized(name);
    let tolerance = (name.chars().count() / 3).max(1);
    known
        .into_iter()
        // The optimal string alignment distance counts a transposition as one edit.
        .map(|known| (strsim::osa_distance(&name, &normalized(known)), known))
        .filter(|(distance, _)| *distance <= tolerance)
        .min_by_key(|(distance, _)| *distance)
        .map(|(_, known)| known)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn file_names_become_plain_names() {
        for (file, name) in [
            ("write-heavy", "write-heavy"),
            ("Mine_2", "Mine_2"),
            ("Große Last v1.2 (Kopie)", "grosse-last-v1-2-kopie"),
            ("…", "…"),
        ] {
            assert_eq!(of_file(file), name);
        }
    }

    #[test]
    fn only_similar_names_are_suggested() {
        let known = [
            "clients",
            "connections",
            "rate",
            "spacing",
            "rooms_per_user",
        ];
        let near = |name| nearest(name, known);
        assert_eq!(near("conections"), Some("connections"));
        assert_eq!(near("cleints"), Some("clients"), "a swap is one mistake");
        assert_eq!(near("Rate"), Some("rate"));
        assert_eq!(near("rooms-per-user"), Some("rooms_per_user"));
        assert_eq!(near("rat"), Some("rate"));
        assert_eq!(near("users"), None);
        assert_eq!(near(""), None);
        assert_eq!(near(&"rate".repeat(100)), None);
    }
}
