//! Generates the operations and think times of one client in a closed loop.

use std::time::Duration;

use telegraft_formats::workload::{Share, Step, Think};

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
    /// The users whose reading positions this client's machine keeps.
    reader_shard: Share,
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
            reader_shard: Share::WHOLE,
            nth: 0,
        }
    }

    /// Returns the plan for a client of one of several machines. Each machine keeps its own reading
    /// positions, so a user who read on all of them would get every message several times.
    pub fn of_machine(self, reader_shard: Share) -> Self {
        ClientPlan {
            reader_shard,
            ..self
        }
    }

    /// Returns the think time before the next step. It stays the same until [`next`](Self::next) is
    /// called.
    pub fn think(&self) -> Duration {
        let mut draws = Draws::new(self.seed, stream::THINKING + self.client, self.nth);
        let think_time = match self.think {
            Think::None => return Duration::ZERO,
            // The distribution is memoryless, so the first pause needs no random offset.
            Think::Exponential(mean) => return mean.mul_f64(draws.exponential()),
            Think::Fixed(time) => time,
            Think::Uniform(min, max) => min + max.saturating_sub(min).mul_f64(draws.unit()),
        };
        // A client starts at a random point of its first pause. Otherwise all clients would send in
        // synchronised waves, and a run would count only whole waves.
        match self.nth {
            0 => think_time.mul_f64(draws.unit()),
            _ => think_time,
        }
    }

    /// Returns the next step, which begins at `now_ns`.
    pub fn next(&mut self, now_ns: u64) -> Step {
        let nth = self.nth;
        self.nth += 1;
        let mut draws = Draws::new(self.seed, stream::CLIENTS + self.client, nth);
        let has_sequence = self.mix.is_in_turn();
        if !has_sequence {
            let step = self.mix.drawn(now_ns, &mut draws);
            return self.mix.redraw_reader(self.reader_shard, step, &mut draws);
        }
        // The client does the whole sequence for one of its users, then for the next one.
        let sequence_len = self.mix.turns() as u64;
        let position = nth % sequence_len;
        let round = nth / sequence_len;
        let users = self.mix.people().users() as u64;
        // The client's users are `client`, `client + clients`, and so on.
        let own_users = users
            .saturating_sub(self.client)
            .div_ceil(self.clients)
            .max(1);
        let user = (self.client + round % own_users * self.clients) % users;
        let user = u32::try_from(user).expect("populations are bounded");
        self.mix.in_turn(now_ns, position, user, &mut draws)
    }
}

#[cfg(test)]
mod tests {
    use telegraft_formats::suite::{Overrides, load_workload};
    use telegraft_formats::workload::Kind;

    use super::*;
    use crate::plan::Scenario;

    #[test]
    fn a_machine_continues_reads_only_for_its_own_users_and_keeps_the_mix() {
        let workload = load_workload("read-heavy", &Overrides::default()).unwrap();
        let scenario = Scenario::new(workload, 1, None).unwrap();
        let shard = Share { nth: 1, of: 2 };
        let mut unsharded = scenario.client_plans(1, 1..2).unwrap().remove(0);
        let mut sharded = unsharded.clone().of_machine(shard);
        let mut redrawn = 0;
        for _ in 0..500 {
            let drawn = unsharded.next(0);
            let step = sharded.next(0);
            let user = drawn.user;
            assert_eq!(Step { user, ..step }, drawn);
            if step.kind == Kind::Inbox || (step.kind == Kind::Read && !step.latest) {
                assert!(shard.has(step.user.into()), "{step:?}");
                redrawn += usize::from(step != drawn);
            } else {
                assert_eq!(step, drawn);
            }
        }
        assert!(redrawn > 50, "{redrawn}");
    }
}
