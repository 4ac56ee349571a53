//! The error for invalid parameters of a distribution.

/// Why there is no distribution with these parameters.
#[derive(Clone, Debug, PartialEq, thiserror::Error)]
pub enum DrawError {
    /// The weights, the exponent or the share of a choice is wrong. The text says which one and
    /// why.
    #[error("{0}")]
    Choice(String),
    /// The smallest size is above the largest.
    #[error("sizes from {min} to {max}: the smaller one must come first")]
    SizeOrder {
        /// The smallest size.
        min: usize,
        /// The largest size.
        max: usize,
    },
    /// The median of a log-normal distribution is not positive and finite.
    #[error("the median {0} must be finite and above 0")]
    Median(f64),
    /// The standard deviation of a log-normal distribution's logarithm is negative or not finite.
    #[error("sigma {0} must be finite and not negative")]
    Sigma(f64),
}

impl From<String> for DrawError {
    fn from(reason: String) -> Self {
        DrawError::Choice(reason)
    }
}
