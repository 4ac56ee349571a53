//! The commands that measure: `bench`, `load` and `find-max`.

mod baseline;
mod bench;
mod causes;
mod cpus;
mod exam;
mod failed_runs;
mod find_max;
mod generators;
pub(crate) mod hosts;
mod laptops;
mod limits;
mod live;
mod load;
mod load_options;
mod precision;
mod privacy;
mod replay;
mod resume;
mod resume_keeps;
mod second_writer;
mod shards;
mod targets;
mod unwritable_stderr;
