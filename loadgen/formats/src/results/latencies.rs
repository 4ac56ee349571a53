//! A compact latency histogram that stores only the non-empty buckets.
//!
//! A decoded histogram with three digits needs about 190 KB, mostly zeros, and a report keeps
//! thousands of them.

use hdrhistogram::Histogram;

use super::LatencyUs;

/// Latencies in microseconds. Each counts as the highest value of its bucket.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Latencies {
    /// For each bucket in ascending order, the difference from the previous bucket and the count,
    /// as LEB128 numbers (DWARF 5, section 7.6). A bucket needs two to five bytes, and would need
    /// sixteen as plain numbers.
    buckets: Vec<u8>,
    count: u64,
    /// The sum, in which each latency counts as the middle of its bucket.
    sum_us: u128,
    max_us: u64,
}

impl Latencies {
    /// Returns the latencies of a histogram.
    pub fn of(histogram: &Histogram<u64>) -> Latencies {
        let mut latencies = Latencies {
            max_us: histogram.max(),
            ..Latencies::default()
        };
        let mut encoder = BucketEncoder::default();
        for step in histogram.iter_recorded() {
            let value = step.value_iterated_to();
            let count = step.count_at_value();
            let middle = histogram.median_equivalent(value);
            let sum = u128::from(middle) * u128::from(count);
            latencies.sum_us = latencies.sum_us.saturating_add(sum);
            latencies.count = latencies.count.saturating_add(count);
            encoder.put(histogram.highest_equivalent(value), count);
        }
        latencies.buckets = encoder.finish();
        latencies
    }

    /// Returns these latencies without rounding: each value has its own bucket.
    pub fn exact(latencies_us: impl IntoIterator<Item = u64>) -> Latencies {
        let mut ascending: Vec<u64> = latencies_us.into_iter().collect();
        ascending.sort_unstable();
        let mut encoder = BucketEncoder::default();
        for equal in ascending.chunk_by(u64::eq) {
            encoder.put(equal[0], equal.len() as u64);
        }
        Latencies {
            buckets: encoder.finish(),
            count: ascending.len() as u64,
            sum_us: ascending.iter().copied().map(u128::from).sum(),
            max_us: ascending.last().copied().unwrap_or(0),
        }
    }

    /// The number of latencies.
    pub fn count(&self) -> u64 {
        self.count
    }

    /// Returns the mean, in which each latency counts as the middle of its bucket; 0 without
    /// latencies.
    pub fn mean_us(&self) -> f64 {
        match self.count {
            0 => 0.0,
            count => self.sum_us as f64 / count as f64,
        }
    }

    /// Returns each bucket's highest value and its count, in ascending order.
    pub fn buckets(&self) -> Buckets<'_> {
        Buckets {
            bytes: &self.buckets,
            value: 0,
        }
    }

    /// Adds other latencies bucket by bucket. Buckets of another precision stay separate.
    pub fn merge(&mut self, more: &Latencies) {
        if more.count == 0 {
            return;
        }
        if self.count == 0 {
            self.clone_from(more);
            return;
        }
        let mut encoder = BucketEncoder {
            bytes: Vec::with_capacity(self.buckets.len() + more.buckets.len()),
            value: 0,
        };
        let mut ours = self.buckets().peekable();
        let mut theirs = more.buckets().peekable();
        loop {
            let (value, count) = match (ours.peek().copied(), theirs.peek().copied()) {
                (Some((value, count)), Some((their_value, their_count)))
                    if value == their_value =>
                {
                    ours.next();
                    theirs.next();
                    (value, count.saturating_add(their_count))
                }
                (Some((value, count)), other)
                    if other.is_none_or(|(their_value, _)| value < their_value) =>
                {
                    ours.next();
                    (value, count)
                }
                (_, Some(other)) => {
                    theirs.next();
                    other
                }
                (_, None) => break,
            };
            encoder.put(value, count);
        }
        drop((ours, theirs));
        self.buckets = encoder.finish();
        self.count = self.count.saturating_add(more.count);
        self.sum_us = self.sum_us.saturating_add(more.sum_us);
        self.max_us = self.max_us.max(more.max_us);
    }

    /// Returns the percentile `per_mille` / 10 over these latencies and `missed` operations that
    /// did not succeed, as [`LatencyUs::at`] does; 1000 is the longest latency.
    pub fn at(&self, per_mille: u64, missed: u64) -> LatencyUs {
        self.percentile(per_mille.into(), missed)
    }

    /// Like [`Latencies::at`], also for finer percentiles.
    pub fn percentile(&self, percentile: super::Percentile, missed: u64) -> LatencyUs {
        LatencyUs::in_buckets(self.buckets(), self.count, self.max_us, percentile, missed)
    }

    /// Returns the CDF: for each bucket in ascending order, the fraction of operations with a
    /// latency up to its value, and that value in microseconds. The `missed` operations count as
    /// longer than all.
    pub fn steps(&self, missed: u64) -> impl Iterator<Item = (f64, u64)> {
        let total = (u128::from(self.count) + u128::from(missed)) as f64;
        self.buckets()
            .scan(0_u128, move |cumulative, (value, count)| {
                *cumulative += u128::from(count);
                Some((*cumulative as f64 / total, value))
            })
    }
}

/// Encodes buckets in ascending order.
#[derive(Default)]
struct BucketEncoder {
    bytes: Vec<u8>,
    value: u64,
}

impl BucketEncoder {
    fn put(&mut self, value: u64, count: u64) {
        for mut number in [value.saturating_sub(self.value), count] {
            while number >= 0x80 {
                self.bytes.push(number.to_le_bytes()[0] | 0x80);
                number >>= 7;
            }
            self.bytes.push(number.to_le_bytes()[0]);
        }
        self.value = value;
    }

    fn finish(mut self) -> Vec<u8> {
        self.bytes.shrink_to_fit();
        self.bytes
    }
}

/// The buckets of [`Latencies`]: each one's highest value and its count, in ascending order.
#[derive(Clone, Debug)]
pub struct Buckets<'a> {
    bytes: &'a [u8],
    value: u64,
}

impl Buckets<'_> {
    fn read_leb128(&mut self) -> Option<u64> {
        let mut number = 0;
        let mut shift = 0;
        loop {
            let (byte, rest) = self.bytes.split_first()?;
            self.bytes = rest;
            number |= u64::from(byte & 0x7f) << shift;
            if *byte < 0x80 {
                return Some(number);
            }
            shift += 7;
        }
    }
}

impl Iterator for Buckets<'_> {
    type Item = (u64, u64);

    fn next(&mut self) -> Option<(u64, u64)> {
        self.value += self.read_leb128()?;
        Some((self.value, self.read_leb128()?))
    }
}

#[cfg(test)]
mod tests;
