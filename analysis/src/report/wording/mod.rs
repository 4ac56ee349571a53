//! The words, cells and colours that the sections share.
//!
//! | file | contents |
//! |---|---|
//! | `captions.rs` | what tables and plots say about their set-up, trials and excluded runs |
//! | `labels.rs` | the names that tell configurations apart |
//! | `phrases.rs`, `english.rs`, `trials.rs`, `audience.rs` | parts of sentences |
//! | `description/` | what an output says about its experiment |
//! | `load.rs` | offered rates, replays, think times and polls |
//! | `workload_keys.rs` | the other keys of a workload, such as its skew |
//! | `notes.rs` | the facts behind the notes on values |
//! | `searches.rs` | the names and the precision of the highest rates of `find-max` |
//! | `machine.rs`, `hosts.rs`, `site.rs`, `caveats.rs` | the test environment and its limits |
//! | `cells.rs`, `audit.rs`, `units.rs` | cells of tables |
//! | `consistency_verdict.rs` | the verdict on consistency |
//! | `minor_flaws.rs` | the warnings on invalid runs that the results include |
//! | `effects.rs` | the table of a sweep's effects |
//! | `precedence.rs` | who keeps a macro or a key that fits several values |
//! | `outages.rs` | outages |
//! | `slo_misses.rs` | missed SLOs in words |
//! | `colours.rs` | colours of plots |

pub(crate) mod audience;
pub(crate) mod audit;
pub(crate) mod captions;
pub(crate) mod caveats;
pub(crate) mod cells;
pub(crate) mod colours;
pub(crate) mod consistency_verdict;
pub(crate) mod description;
pub(crate) mod effects;
pub(crate) mod english;
pub(crate) mod hosts;
pub(crate) mod labels;
pub(crate) mod load;
pub(crate) mod machine;
pub(crate) mod minor_flaws;
pub(crate) mod notes;
pub(crate) mod outages;
pub(crate) mod phrases;
pub(crate) mod precedence;
pub(crate) mod searches;
pub(crate) mod site;
pub(crate) mod slo_misses;
pub(crate) mod trials;
pub(crate) mod units;
pub(crate) mod workload_keys;
