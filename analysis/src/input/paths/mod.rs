//! Finds out what the paths of a command line stand for.
//!
//! | file | contents |
//! |---|---|
//! | `head.rs` | the beginning of any file |
//! | `locate.rs` | which results a path stands for |
//! | `arguments.rs` | the paths and the named experiments of a command line |
//! | `criterion.rs` | criterion's directory, which is not part of the data |

pub(crate) mod arguments;
pub(crate) mod criterion;
pub(crate) mod head;
pub(crate) mod locate;
