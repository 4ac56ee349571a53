//! Replicas whose disks are full, damaged, failing or hanging.

mod copy_on_write;
pub(crate) mod damage;
pub(crate) mod disk_full;
mod small_disks;
mod sync_fails;
mod sync_hangs;
