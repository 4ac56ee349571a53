//! Keeps the names that `values.tex` defines within TeX's string pool.

/// The bytes that are left for names if a document loads only siunitx. TeX Live's pool has 6,250,000,
/// of which LaTeX and siunitx take a little over 510,000.
const MAX_NAME_BYTES: usize = 5_740_000;

const OMISSION: &str = "values.tex lacks the InsteadOf macros that no finding lists, because their names \
    would exceed TeX's string pool. Quote such a ratio with `telegraft table --relative-to … --values FILE`.";

const EXCESS: &str = "The names in values.tex exceed TeX's string pool. Give fewer results, \
    or compile with the environment variable pool_size=40000000.";

/// A part of `values.tex`: a comment, or the definition of a macro.
#[derive(Default)]
pub(super) struct Line {
    pub(super) text: String,
    /// The length of the name that it defines.
    pub(super) name_bytes: usize,
    /// Whether it defines an `InsteadOf` macro that no finding lists.
    pub(super) is_dispensable: bool,
}

/// Returns what the author must know. The keys take `key_bytes` of the pool.
///
/// ⚠ It removes lines only if no document could load them all.
pub(super) fn fit(lines: &mut Vec<Line>, key_bytes: usize) -> Vec<String> {
    let exceed_pool = |lines: &[Line]| {
        lines.iter().map(|line| line.name_bytes).sum::<usize>() + key_bytes > MAX_NAME_BYTES
    };
    let mut notes = Vec::new();
    if exceed_pool(lines) && lines.iter().any(|line| line.is_dispensable) {
        lines.retain(|line| !line.is_dispensable);
        notes.push(OMISSION.to_owned());
    }
    if exceed_pool(lines) {
        notes.push(EXCESS.to_owned());
    }
    notes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_dispensable_macros_are_omitted_and_only_beyond_the_pool() {
        let fitted = |key_bytes| {
            let line = |(text, is_dispensable): (&str, bool)| Line {
                text: text.to_owned(),
                name_bytes: 50,
                is_dispensable,
            };
            let mut lines = [("listed", false), ("other", true)].map(line).into();
            let notes = fit(&mut lines, key_bytes);
            let texts: Vec<String> = lines.into_iter().map(|line| line.text).collect();
            (texts.join(" "), notes.len())
        };
        assert_eq!(fitted(MAX_NAME_BYTES - 100), ("listed other".to_owned(), 0));
        assert_eq!(fitted(MAX_NAME_BYTES - 99), ("listed".to_owned(), 1));
        assert_eq!(fitted(MAX_NAME_BYTES - 49), ("listed".to_owned(), 2));
    }
}
