//! The tests of `telegraft-generator` that use only its public items. They form one test binary,
//! because each binary compiles the crate's generic code again.

#![allow(clippy::unwrap_used, reason = "tests and their helpers may panic")]

mod audit;
mod checks;
mod determinism;
mod draws;
mod drivers;
mod fit;
mod open_loop;
mod retries;
mod set_up;
mod support;
mod traces;
