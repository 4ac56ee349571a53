//! The plan of one client in a closed loop.

use std::time::Duration;

use telegraft_formats::workload::{Step, Think};

use super::{Mix, stream};
use crate::plan::draw::Draws;

/// The operations of one client, one after the other.
#[derive(Clone, Debug)]
pub struct ClientPlan {
    seed: u64,
    client: u64,
    clients: u64,
    think: Think,
    mix: Mix,
    /// The number of the next step, from 0.
    nth: u64,
}

impl ClientPlan {
    /// Returns the plan of a client. `client` is its number, below `clients`.
    pub fn new(seed: u64, client: usize, clients: usize, think: Think, mix: Mix) -> Self {
        ClientPlan {
            seed,
            client: client as u64,
            clients: clients as u64,
            think,
            mix,
            nth: 0,
        }
    }

    /// Returns the think time before the next step. It stays the same until [`next`](Self::next) is called.
    pub fn think(&self) -> Duration {
        let draws = || Draws::new(self.seed, stream::THINKING + self.client, self.nth);
        match self.think {
            Think::None => Duration::ZERO,
            Think::Fixed(time) => time,
            Think::Uniform(min, max) => min + max.saturating_sub(min).mul_f64(draws().unit()),
            Think::Exponential(mean) => mean.mul_f64(draws().exponential()),
        }
    }

    /// Returns the next step, which begins at `now_ns`.
    pub fn next(&mut self, now_ns: u64) -> Step {
        let nth = self.nth;
        self.nth += 1;
        let mut draws = Draws::new(self.seed, stream::CLIENTS + self.client, nth);
        if !self.mix.is_in_turn() {
            return self.mix.drawn(now_ns, &mut draws);
        }
        // The client does the whole sequence for one of its users, then for the next one.
        let turns = self.mix.turns() as u64;
        let (turn, round) = (nth % turns, nth / turns);
        let users = self.mix.people().users() as u64;
        let own = users
            .saturating_sub(self.client)
            .div_ceil(self.clients)
            .max(1);
        let user = (self.client + round % own * self.clients) % users;
        let user = u32::try_from(user).expect("populations are bounded");
        self.mix.in_turn(now_ns, turn, user, &mut draws)
    }
}
