//! Finds the bytes at which a field may end, many at a time.

/// The bytes that are searched at once: one for each bit of a `u64`.
const SEARCHED_BYTES: usize = 64;

/// The positions of the separators, quotation marks and line breaks in a text. A branch for each
/// byte would be mispredicted at most fields.
pub(super) struct Stops<'t> {
    pub(super) text: &'t [u8],
    separator: u8,
    /// The start of the bytes that were searched last.
    searched: usize,
    /// A bit for each stop among them that is not returned yet.
    bits: u64,
}

impl<'t> Stops<'t> {
    pub(super) fn new(text: &'t [u8], separator: u8, start: usize) -> Self {
        let (searched, bits) = search(text, start, separator);
        Stops {
            text,
            separator,
            searched,
            bits,
        }
    }

    /// Returns the next position, or the length of the text.
    #[inline(always)]
    pub(super) fn next(&mut self) -> usize {
        if self.bits == 0 {
            (self.searched, self.bits) =
                search(self.text, self.searched + SEARCHED_BYTES, self.separator);
        }
        let at = self.searched + self.bits.trailing_zeros() as usize;
        self.bits &= self.bits - 1;
        at
    }
}

/// Returns the first bytes from `start` on that have a stop, and a bit for each of their stops. The end of the text is one too.
#[inline(never)]
fn search(text: &[u8], mut start: usize, separator: u8) -> (usize, u64) {
    loop {
        let rest = text.get(start..).unwrap_or_default();
        let bits = match rest.first_chunk() {
            Some(bytes) => find_stops(bytes, separator),
            None => {
                let mut padded = [0; SEARCHED_BYTES];
                padded[..rest.len()].copy_from_slice(rest);
                return (
                    text.len() - rest.len(),
                    find_stops(&padded, separator) | 1 << rest.len(),
                );
            }
        };
        if bits != 0 {
            return (start, bits);
        }
        start += SEARCHED_BYTES;
    }
}

/// The compiler vectorizes the comparisons.
#[inline(always)]
fn find_stops(bytes: &[u8; SEARCHED_BYTES], separator: u8) -> u64 {
    /// Multiplying by this moves the lowest bits of eight bytes into the highest byte.
    const GATHER: u64 = 0x0102_0408_1020_4080;
    let mut flags = *bytes;
    for flag in &mut flags {
        let byte = *flag;
        *flag = u8::from((byte == separator) | (byte == b'"') | (byte == b'\n') | (byte == b'\r'));
    }
    let (words, _) = flags.as_chunks::<8>();
    words.iter().rfold(0, |bits, word| {
        (bits << 8) | (u64::from_le_bytes(*word).wrapping_mul(GATHER) >> 56)
    })
}
