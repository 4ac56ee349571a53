//! Treats a short text as one number. Most cells of a log are short, and a loop over their bytes would often be mispredicted.

/// Up to seven bytes of a text, with their count in the last byte. Only equal texts give equal words.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct Packed(u64);

/// The most bytes in a [`Packed`].
const MAX_BYTES: usize = 7;

impl Packed {
    /// Returns `None` if the text is too long.
    #[inline(always)]
    pub(crate) fn new(text: &[u8]) -> Option<Packed> {
        let length = text.len();
        let word = |four: &[u8; 4]| u64::from(u32::from_le_bytes(*four));
        let byte = |at: usize| u64::from(text[at]) << (8 * at);
        // The parts may overlap.
        let bytes = match (text.first_chunk(), text.last_chunk()) {
            _ if length > MAX_BYTES => return None,
            (Some(first), Some(last)) => word(first) | word(last) << (8 * (length - 4)),
            _ if length > 0 => byte(0) | byte(length / 2) | byte(length - 1),
            _ => 0,
        };
        Some(Packed(bytes | (length as u64) << (8 * MAX_BYTES)))
    }

    /// Appends a text of any length to a `key`. Its last word is never full, so no text runs into the next.
    #[inline(always)]
    pub(crate) fn append(key: &mut Vec<Packed>, mut text: &[u8]) {
        while let Some((first, rest)) = text.split_at_checked(MAX_BYTES) {
            key.push(Packed::new(first).expect("the part fits"));
            text = rest;
        }
        key.push(Packed::new(text).expect("the rest fits"));
    }
}

/// Whether a text has one of the `wanted` bytes, which must be no control characters.
#[inline(always)]
pub(crate) fn has_any<const N: usize>(text: &[u8], wanted: [u8; N]) -> bool {
    const LOW_BITS: u64 = u64::from_le_bytes([1; 8]);
    const HIGH_BITS: u64 = LOW_BITS << 7;
    let Some(Packed(word)) = Packed::new(text) else {
        return text.iter().any(|byte| wanted.contains(byte));
    };
    wanted.into_iter().fold(false, |is_found, byte| {
        // Each wanted byte becomes 0. Subtracting 1 sets a high bit that was clear only if some byte is 0.
        let others = word ^ (LOW_BITS * u64::from(byte));
        is_found | (others.wrapping_sub(LOW_BITS) & !others & HIGH_BITS != 0)
    })
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;
    use proptest::sample::select;

    use super::*;

    fn text() -> impl Strategy<Value = Vec<u8>> {
        vec(select(&b"\0\x07,-.\xac"[..]), 0..16)
    }

    proptest! {
        #[test]
        fn a_key_has_all_bytes_and_the_end_of_a_text(text in text()) {
            let mut key = Vec::new();
            Packed::append(&mut key, &text);
            let words: Vec<[u8; 8]> = key.iter().map(|word| word.0.to_le_bytes()).collect();
            let parts: Vec<&[u8]> = words.iter().map(|word| &word[..word[MAX_BYTES].into()]).collect();
            prop_assert_eq!(parts.concat(), text);
            prop_assert!(parts[parts.len() - 1].len() < MAX_BYTES);
        }

        #[test]
        fn a_byte_is_found_in_a_text_of_any_length(text in text()) {
            prop_assert_eq!(has_any(&text, *b".,"), text.contains(&b'.') || text.contains(&b','));
        }
    }
}
