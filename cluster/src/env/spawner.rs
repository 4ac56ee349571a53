//! Starts the actors and the blocking work of a node.

use std::fmt::Debug;
use std::time::Duration;

use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use super::transport::BoxFuture;

/// Work that blocks its thread.
pub type BlockingWork = Box<dyn FnOnce() + Send>;

/// An actor that blocks. Production runs it on a thread, and a simulation runs it as a task.
pub trait BlockingActor: Send {
    /// Runs on the current thread until the actor's queue is closed.
    fn run(self: Box<Self>);
    /// Runs as a task. Each step takes the time that `latency` returns.
    fn run_stepped(
        self: Box<Self>,
        latency: Box<dyn FnMut() -> Duration + Send>,
    ) -> BoxFuture<'static, ()>;
}

/// Starts actors and blocking work.
pub trait Spawner: Debug + Send + Sync {
    /// Starts an actor as a task.
    fn spawn(&self, actor: BoxFuture<'static, ()>) -> JoinHandle<()>;
    /// Starts an actor that blocks, on a thread of its own or as a simulated task.
    ///
    /// # Errors
    /// The system cannot start a thread.
    fn spawn_blocking_actor(
        &self,
        name: &str,
        actor: Box<dyn BlockingActor>,
    ) -> std::io::Result<()>;
    /// Runs blocking work on another thread than the actors'.
    fn run_blocking(&self, work: BlockingWork);
}

/// Runs blocking work on another thread and returns its result; none if the node is stopping.
pub(crate) async fn blocking<T: Send + 'static>(
    spawner: &dyn Spawner,
    work: impl FnOnce() -> T + Send + 'static,
) -> Option<T> {
    let (sender, receiver) = oneshot::channel();
    spawner.run_blocking(Box::new(move || {
        let _ = sender.send(work());
    }));
    receiver.await.ok()
}

/// Starts tokio tasks and the system's threads.
#[derive(Clone, Copy, Debug, Default)]
pub struct ThreadSpawner;

impl Spawner for ThreadSpawner {
    fn spawn(&self, actor: BoxFuture<'static, ()>) -> JoinHandle<()> {
        tokio::spawn(actor)
    }

    fn spawn_blocking_actor(
        &self,
        name: &str,
        actor: Box<dyn BlockingActor>,
    ) -> std::io::Result<()> {
        // Do not join this thread: a hanging fdatasync must not delay a shutdown.
        std::thread::Builder::new()
            .name(name.to_owned())
            .spawn(move || actor.run())
            .map(drop)
    }

    fn run_blocking(&self, work: BlockingWork) {
        drop(tokio::task::spawn_blocking(work));
    }
}
