//! A user's own program, as a system file describes it.

mod contract;
pub(crate) mod mistakes;
mod own_exam;
mod own_program_on_hosts;
mod replaced_program;
pub(crate) mod system_files;
