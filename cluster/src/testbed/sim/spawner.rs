//! Starts the actors of a simulated process.

use std::io;
use std::sync::Arc;

use tokio::task::JoinHandle;

use super::gate::Gate;
use super::node::SimNode;
use crate::env::{BlockingActor, BlockingWork, BoxFuture, Spawner};

/// Runs all tasks of one process on the simulator's thread, so that they can be stopped and ended
/// together.
#[derive(Clone, Debug)]
pub struct SimSpawner(SimNode);

impl SimNode {
    /// The spawner that starts the process's actors.
    pub fn spawner(&self) -> Arc<SimSpawner> {
        Arc::new(SimSpawner(self.clone()))
    }
}

impl Spawner for SimSpawner {
    fn spawn(&self, actor: BoxFuture<'static, ()>) -> JoinHandle<()> {
        let handle = tokio::spawn(Gate::new(self.0.clone(), actor));
        self.0.register_task(handle.abort_handle());
        handle
    }

    fn spawn_blocking_actor(&self, _name: &str, actor: Box<dyn BlockingActor>) -> io::Result<()> {
        let node = self.0.clone();
        let latency = Box::new(move || node.draw_write_latency());
        drop(self.spawn(actor.run_stepped(latency)));
        Ok(())
    }

    fn run_blocking(&self, work: BlockingWork) {
        work();
    }
}
