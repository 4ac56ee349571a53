//! Commands that start no replica and bound no time. So a release waits for these tests.

pub(crate) mod check;
mod cli;
mod compare;
mod criterion;
mod drawn_tables;
mod guides;
mod json;
mod report;
mod sweeps;
mod table_and_plot;
mod user_tables;
