//! Exports percentile distributions for HdrHistogram's plotter.
//!
//! | file | contents |
//! |---|---|
//! | `distribution.rs` | latencies by percentile, in the text format of HdrHistogram |
//! | `percentiles.rs` | these files for result directories, and for any HdrHistogram log |

mod distribution;
mod percentiles;

pub use percentiles::{Exported, hdr_percentiles};
pub use percentiles::{FileNames, LogDistributions, LogTag, hdr_percentiles_of_log};
