//! Picks one of n items: by weights, by a Zipf law, or with a hot set.

use super::Draws;

/// Picks an index of a list, with a probability in proportion to its weight. A pick takes constant
/// time, and is exact except for the rounding of `f64`.
///
/// The alias method (Walker, ACM TOMS 3(3), 1977), its table made as by Vose ("A linear algorithm
/// for generating random numbers with a given distribution", IEEE TSE 17(9), 1991): n columns of
/// equal probability, each split between its own item and one other.
#[derive(Clone, Debug)]
pub struct Weighted {
    columns: Vec<Column>,
}

#[derive(Clone, Copy, Debug)]
struct Column {
    /// The probability that this column yields its own item.
    own_probability: f64,
    /// The item that the column yields otherwise.
    alias: u32,
}

impl Weighted {
    /// Builds the table for `weights`. An item of weight 0 is never picked.
    ///
    /// # Panics
    /// When a weight is negative, or their sum is not finite and above 0.
    pub fn new(weights: &[f64]) -> Self {
        assert!(
            weights.iter().all(|weight| *weight >= 0.0),
            "a weight is negative"
        );
        let total: f64 = weights.iter().sum();
        assert!(
            total > 0.0 && total.is_finite(),
            "the weights sum to {total}"
        );
        Weighted {
            columns: columns(weights, total),
        }
    }

    /// Draws the index of one item.
    pub fn pick(&self, draws: &mut Draws) -> usize {
        let item = draws.index_below(self.columns.len());
        let column = self.columns[item];
        // The draw is in [0, 1), so a column with probability 0 never yields its own item, and one
        // with 1 always does.
        if draws.unit() < column.own_probability {
            item
        } else {
            column.alias as usize
        }
    }
}

fn columns(weights: &[f64], total: f64) -> Vec<Column> {
    let n = weights.len();
    // The probability that each item still needs, in units of one column.
    let mut remaining: Vec<f64> = weights
        .iter()
        .map(|weight| weight / total * n as f64)
        .collect();
    let full_column = |item: usize| Column {
        own_probability: 1.0,
        alias: u32::try_from(item).expect("populations are bounded"),
    };
    let mut columns: Vec<Column> = (0..n).map(full_column).collect();
    let (mut small, mut large): (Vec<usize>, Vec<usize>) =
        (0..n).partition(|item| remaining[*item] < 1.0);
    while let (Some(item), Some(donor)) = (small.pop(), large.last().copied()) {
        columns[item] = Column {
            own_probability: remaining[item],
            ..full_column(donor)
        };
        remaining[donor] -= 1.0 - remaining[item];
        if remaining[donor] < 1.0 {
            large.pop();
            small.push(donor);
        }
    }
    // An item that is left without a partner needs exactly one column, except for rounding. It
    // keeps its own column whole.
    columns
}

/// Returns the weights 1 / (rank + 1)^exponent of the ranks 0, 1, … n − 1. The exponent 0 is
/// uniform, and 1 is Zipf's original law. Their [`Weighted`] takes 16 bytes per rank. It is exact
/// for every exponent, and a draw costs one look-up.
pub fn zipf_weights(n: usize, exponent: f64) -> Vec<f64> {
    (0..n)
        .map(|rank| ((rank + 1) as f64).powf(-exponent))
        .collect()
}

/// A hot-set distribution: a share of the draws is spread evenly over the first items, and the rest
/// evenly over the others.
#[derive(Clone, Copy, Debug)]
pub struct Hot {
    n: usize,
    hot: usize,
    share: f64,
}

impl Hot {
    /// Creates a distribution in which `share` (0 to 1) of the draws goes to the first `hot` of `n`
    /// items.
    ///
    /// # Panics
    /// When the share is outside of 0 to 1, or a part of the draws has no items to fall on.
    pub fn new(n: usize, hot: usize, share: f64) -> Self {
        assert!((0.0..=1.0).contains(&share), "the hot share is {share}");
        assert!(hot > 0 || share == 0.0, "no item is hot");
        assert!(hot < n || (hot == n && share == 1.0), "no item is cold");
        Hot { n, hot, share }
    }

    /// Draws the index of one item.
    pub fn pick(&self, draws: &mut Draws) -> usize {
        // The draw is in [0, 1), so a share of 0 never picks a hot item, and a share of 1 always
        // does.
        if draws.unit() < self.share {
            draws.index_below(self.hot)
        } else {
            self.hot + draws.index_below(self.n - self.hot)
        }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::catch_unwind;

    use super::*;

    /// The probability of each item that the table gives, added up over the columns.
    fn probabilities(weighted: &Weighted) -> Vec<f64> {
        let n = weighted.columns.len();
        let mut sums = vec![0.0; n];
        for (item, column) in weighted.columns.iter().enumerate() {
            sums[item] += column.own_probability / n as f64;
            sums[column.alias as usize] += (1.0 - column.own_probability) / n as f64;
        }
        sums
    }

    #[test]
    fn the_table_holds_the_weights_exactly() {
        let mut draws = Draws::new(3, 0, 0);
        let mut cases = vec![
            vec![1.0],
            vec![0.0, 5.0, 0.0],
            vec![1.0, 2.0, 3.0, 4.0],
            vec![1e-300, 1e300, 1.0],
            (0..1_000).map(|_| draws.exponential().powi(6)).collect(),
        ];
        for exponent in [0.0, 0.5, 0.99, 1.0, 2.0, 1_000.0] {
            cases.push(zipf_weights(100_000, exponent));
        }
        for weights in cases {
            let total: f64 = weights.iter().sum();
            let table = probabilities(&Weighted::new(&weights));
            for (item, (weight, actual)) in weights.iter().zip(table).enumerate() {
                let expected = weight / total;
                // One item may donate to all other columns, with a rounding error each time.
                assert!(
                    (actual - expected).abs() < 1e-11,
                    "{item}: {actual} for {expected}"
                );
                assert!(
                    *weight > 0.0 || actual == 0.0,
                    "{item} has no weight: {actual}"
                );
            }
        }
    }

    #[test]
    fn impossible_parameters_are_refused() {
        for weights in [
            &[][..],
            &[1.0, -2.0],
            &[f64::NAN],
            &[0.0, 0.0],
            &[f64::MAX, f64::MAX],
        ] {
            assert!(
                catch_unwind(|| Weighted::new(weights)).is_err(),
                "{weights:?}"
            );
        }
        for (n, hot, share) in [
            (10, 2, 1.1),
            (10, 11, 0.5),
            (10, 0, 0.5),
            (10, 10, 0.5),
            (0, 0, 0.0),
        ] {
            assert!(
                catch_unwind(|| Hot::new(n, hot, share)).is_err(),
                "{hot} of {n}"
            );
        }
    }

    #[test]
    fn hot_shares_of_zero_and_one_are_exact() {
        let no_hot_items = Hot::new(4, 0, 0.0);
        let all_hot = Hot::new(4, 4, 1.0);
        let never_hot = Hot::new(4, 1, 0.0);
        let always_hot = Hot::new(4, 1, 1.0);
        let mut draws = Draws::new(5, 0, 0);
        for _ in 0..10_000 {
            assert!(no_hot_items.pick(&mut draws) < 4);
            assert!(all_hot.pick(&mut draws) < 4);
            assert!(never_hot.pick(&mut draws) > 0);
            assert_eq!(always_hot.pick(&mut draws), 0);
        }
    }
}
