//! Helpers that deduplicate, group and split lists. The items keep their order.

use std::hash::Hash;

use rustc_hash::FxHashMap;

/// Returns the items without repetitions, in the order of their first appearance.
pub(crate) fn distinct<T: PartialEq>(items: impl IntoIterator<Item = T>) -> Vec<T> {
    let mut found = Vec::new();
    'items: for item in items {
        // Without optimisation, this loop is quicker than `contains`.
        let mut rest: &[T] = &found;
        while let [known, others @ ..] = rest {
            if *known == item {
                continue 'items;
            }
            rest = others;
        }
        found.push(item);
    }
    found
}

/// Groups the items that have equal keys. The groups are in the order of their first items, and
/// none is empty.
pub(crate) fn grouped_by<T, K: Eq + Hash>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = Vec::new();
    let mut indexes = FxHashMap::default();
    for item in items {
        let index = *indexes.entry(key(&item)).or_insert(groups.len());
        match groups.get_mut(index) {
            Some(group) => group.push(item),
            None => groups.push(vec![item]),
        }
    }
    groups
}

/// Puts each item into the first group that it `fits`, or else into a new group.
pub(crate) fn grouped_by_fit<T>(
    items: impl IntoIterator<Item = T>,
    fits: impl Fn(&[T], &T) -> bool,
) -> Vec<Vec<T>> {
    grouped_by_key_and_fit(items, |_| (), fits)
}

/// Like [`grouped_by_fit`], but an item tries only the groups whose items have its `key`.
pub(crate) fn grouped_by_key_and_fit<T, K: Eq + Hash>(
    items: impl IntoIterator<Item = T>,
    key: impl Fn(&T) -> K,
    fits: impl Fn(&[T], &T) -> bool,
) -> Vec<Vec<T>> {
    let mut groups: Vec<Vec<T>> = Vec::new();
    let mut indexes_by_key: FxHashMap<K, Vec<usize>> = FxHashMap::default();
    for item in items {
        let indexes = indexes_by_key.entry(key(&item)).or_default();
        match indexes.iter().find(|at| fits(&groups[**at], &item)) {
            Some(at) => groups[*at].push(item),
            None => {
                indexes.push(groups.len());
                groups.push(vec![item]);
            }
        }
    }
    groups
}

/// Splits items into the fewest parts of similar size with at most `max_len` items.
pub(crate) fn even_chunks<T>(items: &[T], max_len: usize) -> impl Iterator<Item = &[T]> {
    let parts = items.len().div_ceil(max_len).max(1);
    items.chunks(items.len().div_ceil(parts).max(1))
}

/// Returns the values of the items that are `Some`.
pub(crate) fn present<T, const N: usize>(items: [Option<T>; N]) -> Vec<T> {
    items.into_iter().flatten().collect()
}
