//! Runs the workload against the cluster. Meanwhile it injects the faults, and scrapes the
//! replicas' metrics.

use std::thread::available_parallelism;
use std::time::{Duration, SystemTime};

use telegraft_formats::results::DelayBy;
use telegraft_formats::systems::Promise;
use telegraft_formats::workload::bounds::MIN_BODY_BYTES;
use telegraft_formats::workload::trace::{RecordError, Recording, RecordingPart};
use telegraft_formats::workload::{Kind, counted};
use telegraft_generator::driver;
use telegraft_generator::driver::telegraft::routes::{MemberEvent, Routes};
use telegraft_generator::engine::collect::{Collector, Tick};
use telegraft_generator::engine::deliveries::Deliveries;
use telegraft_generator::engine::listeners::Listeners;
use telegraft_generator::engine::recorder::Window;
use telegraft_generator::engine::samples::SampleFile;
use telegraft_generator::engine::{SECONDS_CAPACITY, Stop};
use telegraft_testbed::CpuLimiter;
use tokio::sync::mpsc;
use tokio::time::Instant;

use super::prepare::Prepared;
use super::send::{CpuUse, cpu_use_in};
use super::{ClusterFacts, Connected, Loaded, Measured, Run, RunError, acknowledged, sum_of_kinds};
use crate::check::disk_writers::DiskWatch;
use crate::faults::FaultError;
use crate::faults::members::MEMBER_EVENTS_CAPACITY;
use crate::faults::planned::{FaultTiming, Injected, inject};
use crate::jobs::Progress;
use crate::launch::Launcher;
use crate::launch::pauses::Pauses;
use crate::scrape::{Scraped, Scraper};
use crate::threads::blocking;

/// How long the listeners may take for their last pages after an interruption.
const LISTENER_GRACE_PERIOD: Duration = Duration::from_millis(200);

impl Run {
    pub(super) async fn load(
        &self,
        mut prepared: Prepared,
        mut launcher: Option<&mut (dyn Launcher + 'static)>,
        progress: &mut Progress,
        pauses: &Pauses,
    ) -> Result<Loaded, RunError> {
        let has_local_replicas = launcher.is_some() && self.cluster.hosts().is_empty();
        let disk_watch = if has_local_replicas && self.promises().has(Promise::Stores) {
            // The replicas' data is inside the result directory.
            DiskWatch::begin(self.results.path()).await
        } else {
            None
        };
        let limiter = self.limit_cpus(launcher.as_deref())?;
        let start = match prepared.start_at {
            None => prepared.clients.earliest_start(),
            Some(at) if Instant::now() <= at => at,
            Some(at) => return Err(RunError::SetUpTooLong(at.elapsed())),
        };
        progress.stage("warming up");
        // The load has its own stop signal: with `--operations`, the last operation must end the
        // load without interrupting the job.
        let load_run = Run {
            stop: Stop::default(),
            ..self.with_lengths(prepared.lengths)
        };
        // A shard of an open loop does not know its part of the count.
        let known_count = if self.options.share.of == 1 {
            self.count()
        } else {
            None
        };
        progress.load_begins(start, load_run.window(start), self.quota().or(known_count));
        load_run.limit_to_count(&mut prepared.clients);
        let samples = load_run.begin_samples(&mut prepared.clients, start)?;

        let routes = prepared.clients.routes.clone();
        let (announcer, member_events) = mpsc::channel(MEMBER_EVENTS_CAPACITY);
        let listeners = prepared.listeners.as_ref();
        let following = self.follow_members(member_events, routes.as_deref(), listeners);
        let show = |tick, leader| progress.tick(&tick, leader);
        let generating = load_run.generate(prepared.clients, start, show);
        // After a failure, nothing may wait for the end of the window, which can be an hour away.
        let generating = async { generating.await.inspect_err(|_| load_run.stop.stop()) };
        let injecting = load_run.inject_faults(launcher.as_deref_mut(), start, announcer);
        let counting_flushes = async {
            let disk = prepared.disk.as_ref()?;
            disk.flushes_in(load_run.window(start), &load_run.stop)
                .await
        };
        let watching_disk = async {
            let watch = disk_watch.as_ref()?;
            watch
                .growth_in(load_run.window(start), &load_run.stop)
                .await
        };
        let together = async {
            tokio::join!(
                generating,
                injecting,
                counting_flushes,
                watching_disk,
                following
            )
        };
        let (loaded, injected, flushes, disk_growth, ()) =
            load_run.stop.on(self.stop.stopped(), together).await;
        let mut loaded = loaded?;
        let injected = injected.map_err(|error| self.error_with_findings(&loaded, error))?;

        self.finish_deliveries(prepared.listeners, &mut loaded)
            .await;
        let Measured {
            collected, totals, ..
        } = &mut loaded.measured;
        let sends = collected.total[Kind::Send.index()].ok;
        totals.warmup_messages =
            acknowledged(&loaded.clients).saturating_sub(prepared.prefilled + sends);
        totals.paused = totals.paused.max(pauses.since(start));
        if let Some(mut limiter) = limiter
            && let Some(cpus) = self.settings().extra_settings.cpus()
        {
            loaded.facts.cpus_exceeded =
                Some(limiter.finish() / cpus / start.elapsed().as_secs_f64());
        }
        if let Some(samples) = samples
            && let Err(why) = samples.finish(sum_of_kinds(&collected.total).due()).await
        {
            loaded.notes.push(format!("warning: {why}"));
        }
        if let Some(launcher) = launcher {
            self.check_proxies(launcher, sends)
                .map_err(|error| self.error_with_findings(&loaded, error))?;
        }
        if let Some(injected) = &injected {
            loaded.notes.extend_from_slice(&injected.notes);
        }
        loaded.facts.injected = injected;
        loaded.facts.flushes_per_write = prepared.flushes_per_write;
        loaded.facts.flushes = flushes;
        if let Some((watch, growth)) = disk_watch.zip(disk_growth) {
            loaded.facts.disk_use = watch.finish(growth).await;
        }
        loaded.facts.low_file_limit = self.low_file_limit(&loaded.measured);
        Ok(loaded)
    }

    /// Returns the measured window if the load starts at `start`.
    pub fn window(&self, start: Instant) -> Window {
        let from = start + self.settings().warmup;
        Window {
            from,
            to: from + self.settings().duration,
        }
    }

    /// Returns the scraper of the replicas, if the run has one.
    pub(super) fn scraper(&self) -> Result<Option<Scraper>, RunError> {
        if !(self.options.scrapes && self.promises().has(Promise::Metrics)) {
            return Ok(None);
        }
        Ok(Some(Scraper::new(
            self.planned.id.clone(),
            &self.cluster.urls(),
        )?))
    }

    /// Runs the load on all generators from `start` on. `on_tick` gets each second's measurements
    /// and the leader's id.
    ///
    /// # Errors
    /// The load or the recording failed, or results cannot be written.
    pub async fn generate(
        &self,
        clients: Connected,
        start: Instant,
        mut on_tick: impl FnMut(Tick, Option<u64>),
    ) -> Result<Loaded, RunError> {
        let id = &self.planned.id;
        let workload = self.workload();
        let window = self.window(start);
        if workload.measures_delivery() {
            let deliveries = || Deliveries::new(workload, self.scenario.people(), window);
            clients.world.deliveries.get_or_init(deliveries);
        }
        let until_start = start.saturating_duration_since(Instant::now());
        let began = SystemTime::now() + until_start + self.settings().warmup;
        let clocks = clients.clocks.clone();
        let operation_limit = clients.operation_limit;
        let record = self.options.record.as_deref();
        let (recording, parts) = match record {
            Some(path) => {
                let (recording, parts) = Recording::begin(path, clients.threads.count())?;
                (Some(recording), parts)
            }
            None => (None, Vec::new()),
        };
        let (second_sender, second_receiver) = mpsc::channel(SECONDS_CAPACITY);
        let hlog = self.results.create_interval_hlog(id, began)?;
        let kinds = self.scenario.kinds().to_vec();
        let collector = Collector::new(id, kinds, 1 + clocks.len(), window, hlog);
        let scraper = self
            .scraper()?
            .map(|scraper| scraper.with_term_before_load(clients.term_before_load));
        let leader = scraper.as_ref().map(Scraper::leader);

        let sending = async {
            let sending_locally = self.send(clients, start, parts, second_sender.clone());
            let remote_outcomes =
                self.run_remote_generators(&clocks, start, operation_limit, second_sender);
            tokio::join!(sending_locally, remote_outcomes)
        };
        let collecting = collector.run(second_receiver, |tick| {
            on_tick(tick, leader.as_ref().and_then(|leader| *leader.borrow()));
        });
        let ((sent, remote_outcomes), collected, scraped, CpuUse { cpu_s, machine }) = tokio::join!(
            sending,
            collecting,
            scrape(scraper, window, &self.stop),
            cpu_use_in(window, &self.stop)
        );
        let sent = sent?;
        let remote_outcomes = remote_outcomes?;
        let mut collected = collected?;

        let mut backlog = sent.backlog;
        let mut totals = sent.totals;
        totals.cpu_s = cpu_s;
        let mut remote_clients = Vec::new();
        for outcome in remote_outcomes {
            backlog.add_shard(&outcome.backlog);
            totals.add(outcome.totals);
            remote_clients.extend(outcome.clients);
        }
        let window = window.until(&self.stop);
        backlog.settle(&mut collected.total, window);
        let mut notes = Vec::new();
        if let Some(leader) = &totals.unknown_leader {
            notes.push(unknown_leader_note(leader));
        }
        if let Some(recording) = recording {
            notes.push(self.finish_recording(recording, sent.recording).await?);
        }
        Ok(Loaded {
            clients: sent.clients,
            remote_clients,
            measured: Measured {
                window,
                began,
                collected,
                backlog,
                totals,
                machine,
                cpus: available_parallelism().ok().map(usize::from),
            },
            facts: ClusterFacts {
                scraped,
                ..ClusterFacts::default()
            },
            notes,
        })
    }

    /// Carries out the workload's faults, and measures the CPU time of the replicas.
    async fn inject_faults(
        &self,
        launcher: Option<&mut (dyn Launcher + 'static)>,
        start: Instant,
        announcer: mpsc::Sender<MemberEvent>,
    ) -> Result<Option<Injected>, FaultError> {
        let Some(launcher) = launcher else {
            return Ok(None);
        };
        let id = &self.planned.id;
        let driver = driver::of(self.settings().system);
        let timeout_factor = self.settings().extra_settings.slowness();
        let timing = FaultTiming {
            window: self.window(start),
            timeout_factor,
        };
        let faults = &self.workload().faults;
        let injecting = inject(driver, launcher, id, faults, timing, announcer, &self.stop);
        injecting.await.map(Some)
    }

    /// Passes the changes of the members to all clients and listeners, until the faults are over.
    async fn follow_members(
        &self,
        mut events: mpsc::Receiver<MemberEvent>,
        routes: Option<&Routes>,
        listeners: Option<&Listeners>,
    ) {
        while let Some(event) = events.recv().await {
            if let Some(routes) = routes {
                routes.follow(&event);
            }
            if let Some(listeners) = listeners {
                listeners.follow(&event);
            }
            self.announce_to_remote_generators(&event).await;
        }
    }

    /// Applies the run's CPU limit to the replicas, if it has one.
    pub(crate) fn limit_cpus(
        &self,
        launcher: Option<&(dyn Launcher + 'static)>,
    ) -> Result<Option<CpuLimiter>, String> {
        let settings = self.settings();
        let (Some(launcher), Some(cpus)) = (launcher, settings.extra_settings.cpus()) else {
            return Ok(None);
        };
        launcher
            .limit_cpus(cpus, settings.duration)
            .map(Some)
            .map_err(|error| format!("cannot set the replicas' CPU limit: {error}"))
    }

    fn begin_samples(
        &self,
        clients: &mut Connected,
        start: Instant,
    ) -> Result<Option<SampleFile>, RunError> {
        if !self.options.writes_samples {
            return Ok(None);
        }
        let path = self
            .results
            .path()
            .join(format!("samples/{}.csv", self.planned.id));
        let from = self.window(start).from;
        let first_replica = self.only_replica().unwrap_or(1);
        Ok(Some(clients.threads.sample_into(
            &path,
            from,
            first_replica,
        )?))
    }

    /// Waits for the last messages of the listeners, and counts the deliveries to listeners and
    /// pollers.
    async fn finish_deliveries(&self, listeners: Option<Listeners>, loaded: &mut Loaded) {
        let first_client = &mut loaded.clients[0];
        if let Some(listeners) = listeners {
            let limit = if self.stop.is_stopped() {
                LISTENER_GRACE_PERIOD
            } else {
                self.options.drain
            };
            first_client.findings.merge(listeners.finish(limit).await);
        }
        if let Some(deliveries) = first_client.world().deliveries.get() {
            loaded.measured.totals.deliveries = deliveries.counts();
        }
    }

    /// Writes the recording and its set-up, and returns a note for the user.
    async fn finish_recording(
        &self,
        recording: Recording,
        parts: Vec<RecordingPart>,
    ) -> Result<String, RecordError> {
        drop(parts);
        let names = self.scenario.names();
        let set_up = self.scenario.set_up(&names);
        let write = move || {
            let recorded = recording.finish(&|user| names.user(user), &|room| names.room(room))?;
            set_up.write_for(&recorded.path).map(|()| recorded)
        };
        match blocking(write).await {
            Ok(recorded) => {
                let operations = counted(recorded.steps as usize, "operation");
                let written_path = recorded.path.display().to_string();
                let path = self
                    .options
                    .record_destination
                    .as_ref()
                    .unwrap_or(&written_path);
                Ok(format!("recorded {operations} in {path}"))
            }
            // An early stop may leave nothing to record. The measurements are still good.
            Err(why) if self.stop.is_stopped() => Ok(format!("not recorded: {why}")),
            Err(why) => Err(why),
        }
    }

    /// Fails if the replicas bypassed the proxies that were to delay these acknowledged `messages`.
    fn check_proxies(&self, launcher: &dyn Launcher, messages: u64) -> Result<(), RunError> {
        if self.delay_by() != Some(DelayBy::Proxies) {
            return Ok(());
        }
        // Each acknowledged message has gone to one follower at least.
        let carried_bytes = launcher.carried_bytes();
        if carried_bytes < (messages * MIN_BODY_BYTES as u64).max(1) {
            return Err(RunError::PastProxies {
                carried_bytes,
                messages,
            });
        }
        Ok(())
    }
}

fn unknown_leader_note(leader: &str) -> String {
    format!(
        "{leader} was leader during the run but is not a target: writes were forwarded to it, and the results record targets=any"
    )
}

/// Scrapes the replicas until the measured time is over.
async fn scrape(scraper: Option<Scraper>, window: Window, stop: &Stop) -> Scraped {
    match scraper {
        Some(scraper) => scraper.run(window, stop.stopped()).await,
        None => Scraped::default(),
    }
}
