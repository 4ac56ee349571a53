//! Tests what an operator does to replicas that were started by hand, and the mistakes that can happen on the way.

mod adding;
mod addresses;
mod catching_up;
mod disk_space;
mod emptied;
mod file_limit;
mod recover;
mod removing;
pub(crate) mod replica;
mod restored;
mod room;
mod set_up_mistakes;
mod site;
mod status;
