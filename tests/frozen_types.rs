//! Every item in the API docs keeps its path and its signature, and so does every type that such an item exposes.
//! Other hidden items may change.
//!
//! Users' programs may build these structs and match these enums in full, so none of them can gain or lose a field or a
//! variant. This test only compiles. If it does not, undo the change to the type, and leave its entry as it is.
//!
//! The lists have every open type that is promised, under one of its paths. The fields of a tuple are its numbers.

/// Stands for the value of any field.
fn any<T>() -> T {
    unreachable!("nothing here runs")
}

/// Destructures each struct of a module without `..`. It also builds one, because that error names a new field.
macro_rules! structs {
    ($($module:ident)::+: $($name:ident $(<$($argument:ty),+>)? { $($field:tt)* })+) => {
        const _: () = {
            use $($module)::+ as module;
            $(let _: fn(module::$name $(<$($argument),+>)?) -> module::$name $(<$($argument),+>)? =
                |module::$name { $($field: _),* }| module::$name { $($field: any()),* };)+
        };
    };
}

/// Matches each enum of a module without `_`, and treats its variants like structs.
macro_rules! enums {
    ($($module:ident)::+: $($name:ident $(<$($argument:ty),+>)? { $($variant:ident $(($($field:tt)*))?)* })+) => {
        const _: () = {
            use $($module)::+ as module;
            $(let _: fn(module::$name $(<$($argument),+>)?) -> module::$name $(<$($argument),+>)? = |value| match value {
                $(module::$name::$variant { $($($field: _),*)? } => module::$name::$variant { $($($field: any()),*)? },)*
            };)+
        };
    };
}

structs! { telegraft_cluster::chat:
    ChatMessage { room_id seq author sent_at_ms body }
    Command { key sent_at_ms action }
    Digest { 0 }
    MessageRef { room_id seq index }
    SessionKey { session_id sequence }
    SessionLimits { window sessions outcomes idle_entries }
}

enums! { telegraft_cluster::chat:
    Action {
        RegisterSession CreateUser(name) CreateRoom(name description creator) JoinRoom(room_id user_id)
        SendMessage(room_id author body) DropBefore(index)
    }
    Answer { User(0) Room(0) Members(0) Messages(0) Inbox(messages cursor) }
    DigestAt { Known(0) NotYet Forgotten(oldest) }
    Found { User(0) Room(0) Members(0) Messages(0) Inbox(messages cursor) }
    Outcome {
        SessionRegistered(session_id window) UserCreated(user_id) RoomCreated(room_id) Joined
        Sent(room_id seq index term) Dropped Refused(0)
    }
    Page { After(0) Before(0) Latest }
    Query {
        UserNamed(name) RoomNamed(name) Members(room_id after limit) Messages(room_id page limit)
        Inbox(user_id after limit)
    }
    QueryError { NoSuchUser(0) NoSuchRoom(0) NoUserNamed NoRoomNamed MessagesDropped(first_seq) InboxDropped(cursor) }
    WriteError {
        NameTaken NoSuchUser(0) NoSuchRoom(0) NotMember(user_id room_id) SessionExpired(0) OutcomeUnknown(0) KeyReused
    }
}

enums! { telegraft_cluster::codec:
    DecodeError { Truncated(0) Invalid(field value) Later(field value newest) NotUtf8(0) Trailing(0) }
}

structs! { telegraft_cluster::env:
    Env { clock disk transport spawner seed observer }
    FsDisk {}
    Queues { writes reads appends inputs }
    SystemClock {}
    TcpTransport {}
    ThreadSpawner {}
}

structs! { telegraft_cluster::http:
    HttpOptions {
        deadline head_timeout body_timeout idle_timeout crowded_idle_timeout max_connections connect_timeout
        drain_timeout
    }
    LeaderInfo { id url }
    MemberStatus { id peer voter url }
    NodeStatus { id cluster_id role term leader commit_index applied_index last_index first_index members peers digest }
    PeerStatus { id match_index lag probing }
}

enums! { telegraft_cluster::http:
    Consistency { Linearizable Lease Local }
    MemberChange { Put(id peer voter replaces) Remove(id) Lead(id) }
    ReadAnswer { Ready(0) Page(0) }
    Refusal { NotLeader NoLeader Overloaded(0) DiskFull Unknown DeadlineExceeded Diverged(index) Stopping Storage(0) }
}

structs! { telegraft_cluster::http::api:
    DigestAnswer { index digest }
    InboxMessage { room_id seq author body sent_at }
    InboxPage { messages cursor applied_index }
    Member { user_id name }
    MemberPage { members applied_index }
    MemberWanted { peer voter replaces }
    Message { seq author body sent_at }
    MessagePage { messages applied_index }
    MessageSent { room_id seq index term }
    NewLeader { id }
    NewMessage { author body }
    NewRoom { name description creator }
    NewUser { name }
    Problem { kind title status detail first_seq cursor }
    RoomCreated { room_id }
    RoomFound { room_id }
    SessionCreated { session_id window }
    StatusAnswer { status next_id }
    UserCreated { user_id }
    UserFound { user_id }
}

structs! { telegraft_cluster::local:
    DiskLimit { bytes }
    Followed { started stopped }
    LinkCounts { frames lost duplicated reordered delayed throttled dropped_by_cuts broken }
    LinkFault { cut delay jitter bytes_per_s loss duplicate reorder }
    LocalOptions {
        binary system replicas data_dir base_port durability mailbox ready_timeout links disk segment_bytes http_threads
        retention conditions program
    }
    Replica { id url peer pid data_dir }
}

enums! { telegraft_cluster::local:
    LinkCut { Reset Silent }
    Links { Direct Faulty(seed) Namespaces }
    LocalError {
        Invalid(0) Unavailable(0) Io(action source) Tool(action source) Layout(path source)
        LaterLayout(path found known) HttpClient(0) UnknownReplica(0) AlreadyRunning(0) NotRunning(0)
        Replica(id problem) NotServing(0) Several(0)
    }
    System { Telegraft Null }
    ToolError {
        Missing(program) Io(command source) Failed(command stderr status) Nft(0) NoCounters(listing) NoResets(0)
    }
}

structs! { telegraft_cluster::log:
    Checkpoint { index term received state }
    Identity { cluster_id node_id directory_id }
    LogOptions { durability segment_bytes tail_bytes seed understands background_allocation }
    Recovered { restored torn }
    Written { bytes syncs }
}

enums! { telegraft_cluster::log:
    CheckpointError { Io(path source) Damaged(0) Later(path version) }
    Durability { Fsync None }
    IdentityError {
        Io(action path source) Unreadable(path source) NoDirectory(0) Empty(0) InUse(0) IdentityLost(0)
        OtherCluster(directory found expected) OtherNode(directory found expected) LogLost(0) NoLog(0)
        OtherDirectory(peer known presented)
    }
    LogError {
        Io(action path source) Corrupt(path offset what) NotThere(0) Later(path offset source) LaterEntry(index source)
        Missing(0) Poisoned(0)
    }
}

structs! { telegraft_cluster::node:
    Limits { raft_tail_bytes applier_tail_bytes checkpoint_entries retention follower_patience sessions }
    MoreOptions { retention joins leads_first }
    NodeOptions {
        id listen peer_listen peers data_dir bootstrap advertise_url cluster_id mailbox durability insecure
        segment_bytes
    }
    Retention { messages bytes }
    Running { node actors }
    Settings {
        id cluster_id members data_dir bootstrap url mailbox durability segment_bytes background_allocation limits
    }
}

enums! { telegraft_cluster::node:
    Advertise { Url(0) Listening(0) }
    Mailbox { Lanes Fifo }
    OptionsError { NoId NotInPeers(0) AdvertiseUrl(0) NoUrl(listen peer) SegmentBytes(0) Insecure(option address) }
}

structs! { telegraft_cluster::raft:
    Append { batch hard_state entries }
    Committed { through entries }
    Completion { entries_through hard_state_through last }
    Config {
        id election_timeout heartbeat_interval max_append_bytes max_inflight_appends max_open_bytes tail_bytes
        max_pending_reads
    }
    Configuration { voters learners }
    Effects { append messages committed reads fetches }
    Entry { index term payload }
    Envelope { to message }
    Fetch { peer first last max_bytes }
    Fingerprint { hasher name reads matters }
    HardState { term vote }
    Members { configuration outgoing }
    Message { term body }
    PeerProgress { id match_index probing needs_checkpoint }
    ReadContext { 0 }
    Restored { hard_state configuration members base term_runs last_index tail restarted }
    SparePace { delay bytes_per_second }
    Status { id role term leader commit_index last_index durable_index first_index serving peers }
}

enums! { telegraft_cluster::raft:
    AppendResult { Matched(durable) Conflict(prev_index hint_index hint_term) }
    Body {
        RequestVote(pre_vote transfer last_index last_term) Vote(pre_vote granted)
        AppendEntries(prev_index prev_term entries commit round) AppendReply(round result) ReadIndex(context)
        ReadIndexReply(context index) TimeoutNow
    }
    ChangeRefusal { NotLeader(leader) NotYet InProgress NoVoters }
    Payload { Noop Configuration(0) Joint(0) Command(0) }
    ProposeRefusal { NotLeader(leader) Overloaded Transferring }
    ReadMode { Linearizable Lease }
    ReadRefusal { NoLeader Overloaded }
    Role { Follower PreCandidate Candidate Leader Learner }
}

structs! { telegraft_cluster::testbed::conditions:
    Conditions { network sync_time }
    Network { round_trip jitter bytes_per_s }
}

structs! { telegraft_cluster::testbed::sim:
    CrashStates { states complete }
    DiskCounts { writes written_bytes syncs failed_syncs refused crashes kills }
    LinkFaults { loss duplicate reorder delay }
    NetworkCounts { frames lost duplicated reordered cut broken }
}

enums! { telegraft_cluster::testbed::sim:
    Cut { Reset Silent }
}

structs! { telegraft_history:
    CheckOptions { max_explained progress stop }
    Excerpt { line at_ns process kind text }
    Fault { f replica detail }
    JsonError { problem column }
    Line { index time_ns event }
    Operations { kind consistency ok failed unknown }
    Percentiles { p50 p90 p99 max }
    Staleness { reads messages log_entries milliseconds }
    Verdict {
        violations violated lines span_ns operations rooms acknowledged unknown_sends unknown_appeared unknown_implied
        values_read staleness longest_outage_ns faults digests_compared notes
    }
    Violation { rule text lines excerpt }
}

enums! { telegraft_history:
    Completion { Sent(seq log_index term) Read(values applied_index) Inbox(values applied_index cursor) Fail Unknown }
    Conflict {
        TooMany(most of) MissingLines(index last) BackInTime(process from_ns) ProcessEnded(process) Busy(process)
        NothingOpen(process) IdSentBefore(line) WrongKind(answered open) WrongId WrongRoom(room) ZeroIndex
    }
    Consistency { Linearizable Lease Local }
    Event {
        Invoke(process op) Complete(process kind room id completion) Nemesis(0) Member(room user)
        Digest(replica log_index value)
    }
    EventType { Invoke Ok Fail Info Fault }
    HistoryError {
        Read(path error) Malformed(path line cause) LineTooLong(path line) TooLarge(path most of) Compressed(path tool)
        Interrupted
    }
    Kind { Send Read Inbox }
    LineError {
        NotUtf8(column) NotAnObject(0) WrongValue(0) MissingField(field) MisspeltField(found field) UnknownOperation(0)
        UnknownType(0) UnknownEvent(process kind f) WrongPage(kind form) WrongLimit(0) NumberTooLarge(0) Empty
        Conflict(0)
    }
    Op {
        Send(room id) Read(room after limit consistency replica min_index) Inbox(user after limit consistency replica)
    }
    Rule {
        Lost Duplicate Gap OrderConflict RealTimeOrder StaleRead FutureRead BackwardsRead NotAPrefix Phantom
        FailedAppeared PageShort PageLong AppliedIndex InboxOrder InboxMissing Digest
    }
}

structs! { telegraft_history::export:
    Exported { appends reads local_reads pages inboxes }
}

enums! { telegraft_history::export:
    ExportError { History(0) Write(0) }
}

enums! { telegraft_loadgen::audit:
    Verdict { Ok(replicas) Violated(0) Skipped Impossible(0) }
}

structs! { telegraft_loadgen::load:
    Job { workload overrides targets system start_at share record audited out build quiet }
    Outcome { directory audit judgement interrupted notes }
}

structs! { telegraft_loadgen::plan:
    Share { nth of }
    Step { due_ns kind user room size latest }
}

enums! { telegraft_loadgen::plan:
    Kind { Send Read Inbox Join CreateRoom }
}

structs! { telegraft_loadgen::results:
    BuildInfo { version git_revision rustc profile }
    ClusterRow {
        schema_version run_id second replica role term commit_index applied_index last_index lag_entries cpu_cores
        anon_bytes log_bytes_per_s fdatasyncs_per_s queue_p50_us queue_p99_us log_write_p50_us log_write_p99_us
        commit_p50_us commit_p99_us apply_p50_us apply_p99_us mailbox_depth_p99 batch_mean refusals_per_s
        heartbeat_p99_us
    }
    Environment {
        schema_version started_at host boot_id cpu cpus memory_bytes kernel file_system fdatasync fdatasync_overwrite
        version git_revision rustc profile
    }
    EventRow { schema_version run_id at_s event replica detail }
    Hlog { start intervals problems }
    HlogInterval { tag start length histogram }
    HlogRest { start problems }
    IntervalRow {
        schema_version run_id second op ok failed unknown response_p50_us response_p99_us response_max_us failures
        unfinished retries service_p50_us service_p99_us queued ok_per_100ms
    }
    LaterEnvironment { environment runs }
    ProbeRow { schema_version nth rate_per_s achieved_per_s p50_us p99_us p999_us meets valid why }
    Problem { file line reason }
    Rows<()> { rows problems }
    RunRow {
        schema_version run_id config_hash suite workload system replicas durability consistency mailbox targets arrival
        clients connections message_bytes target_rate_per_s trial seed started_at warmup_s duration_s op attempts
        retries ok failed unknown unfinished ok_per_s response_mean_us response_p50_us response_p90_us response_p95_us
        response_p99_us response_p999_us response_max_us service_p50_us service_p99_us service_p999_us
        generator_cpu_cores cluster_cpu_cores schedule_lag_p99_us audit verdict failover_ms shard queue_p99_us
        generator_delay_p99_us steady slo audited_replicas generator_busy machine_busy machine_stolen rtt_us jitter_us
        bandwidth_bytes_per_s sync_time_us client_rtt_us flushes_per_write system_version promises delay_by
        election_min_ms election_max_ms attempt_limit_ms transport tls hosts busiest_host clock_offset_ms
    }
    StageRow { schema_version run_id replica stage count mean_us p50_us p90_us p99_us }
    SyncTimes { samples p50_us p90_us p99_us max_us }
    Tenths { 0 }
}

enums! { telegraft_loadgen::results:
    ArrivalModel { Closed Open Trace }
    AuditResult { Ok Skipped }
    BadValue { Name(column name) Number(column value) TimesOfNothing Percentiles(0) }
    EventKind {
        Kill Pause Resume Restart Start Died Partition Delay Throttle Loss Duplicate Reorder Mend DiskFull Free Members
        Join Add Replace Vote Ready Checkpoint Leader
    }
    LatencyUs { Known(0) BeyondTimeout None }
    LogStorage { Fsync Tmpfs NotSynced Unknown NoLog }
    Operation { All Kind(0) }
    OrOther<()> { Known(0) Other(0) }
    ReadConsistency { Linearizable Lease Local Mixed }
    Reason { HalfWrittenLine Other(0) }
    ReplicaMailbox { Lanes Fifo Unknown NoMailbox }
    ReplicaRole { Leader Follower Candidate Learner Unreachable }
    ResultsError { Io(action path source) Newer(file line found) Unreadable(0) Name(0) }
    RunVerdict { AuditFailed Interrupted Errors NothingDue GeneratorSaturated ScheduleMissed NotSteady Valid }
    SloResult { Met NotJudged }
    SteadyResult { Steady NotChecked }
}

structs! { telegraft_loadgen::run:
    Judgement { flaw reason steady slo misses }
}

enums! { telegraft_loadgen::run:
    Flaw { AuditFailed NotAudited Interrupted NothingDue GeneratorSaturated Errors ScheduleMissed NotSteady QueueGrew }
    ScenarioError { Trace(0) Draw(0) RoomLists(workload clients rooms) NoTimeline }
}

structs! { telegraft_loadgen::suite:
    BuiltIn { name description }
    ConditionOverrides { network rtt jitter bandwidth sync_time client_rtt }
    Conditions { cluster client_rtt }
    Configuration { name system replicas workload trials warmup duration durability mailbox conditions tls }
    Fault { at action to lasts }
    Inbox { weight limit }
    Operations { sequence send read inbox join create_room }
    Overrides {
        systems replicas workloads duration warmup clients rate message_bytes trace columns busiest speed trials seed
        consistency durability mailbox targets transport conditions sweep
    }
    Part { name systems replicas workloads trials durability mailbox conditions consistency targets clients rate sweep }
    Polling { every users limit catch_up seen }
    Population { users rooms rooms_per_user room_sizes popularity prefill }
    Read { weight page limit }
    Slo { response_p50 response_p90 response_p95 response_p99 response_p999 response_max failed ok_per_s }
    Stage { rate to length }
    Suite {
        name description systems replicas workloads warmup duration trials seed durability mailbox conditions sweep
        short also stress
    }
    Weight { weight }
    Workload {
        name description consistency targets transport message_bytes max_errors overload population arrival selection
        operations polling listening slo faults
    }
}

enums! { telegraft_loadgen::suite:
    Arrival { Closed(clients think) Open(connections spacing stages) Trace(file speed connections) }
    Distance { Rack Region Continent }
    FaultTarget { Leader Follower }
    Popularity { Uniform Zipf(0) Hot(rooms share) Latest(0) }
    ReadPage { Latest SinceLastSeen }
    Sizes { Fixed(0) Uniform(0 1) LogNormal(median sigma max) Table(0) }
    Spacing { Poisson Bursts Constant }
    SuiteError { NotFound(what name known) Unreadable(path reason) Invalid(origin line message) Override(0) }
    Targets { Leader Any RoundRobin }
    Think { None Fixed(0) Uniform(0 1) Exponential(0) }
}

structs! { telegraft_loadgen::trace:
    Trace { steps users rooms raised hash }
}

enums! { telegraft_loadgen::trace:
    TraceError { Io(path source) Line(path line column reason) }
}

enums! { telegraft_analysis:
    AnalysisError { Results(0) Foreign(path) LosesRuns(out runs problem) NoHistogram(path reason) }
}

enums! { telegraft_analysis::compare:
    Judgement { Passed Regressed Incomplete }
}

structs! { telegraft_analysis::export:
    Exported { files problems }
}

structs! { telegraft_analysis::report:
    Answer { question text }
    Report { markdown terminal }
    Summary { consistent verdict warnings rows answers notes }
}

enums! { telegraft_analysis::report:
    Audit { Ok Failed Partly(audited of) Skipped }
    Question { Speed Latency Replicas Workload Disk Failover Limit Conditions Systems Sweep }
}

structs! { telegraft_analysis::stats:
    Estimate { value interval trials }
    Interval { low high }
    Paired { ratio p }
    Welch { t df p }
}

enums! { telegraft_analysis::stats:
    Better { Higher Lower }
    Verdict { Faster Slower NoDifferenceSeen WithinNoise TooFewTrials }
}

structs! { telegraft_analysis::write_up:
    LineError { line problem }
}

enums! { telegraft_analysis::write_up:
    Outcome { Same Changed }
    Problem {
        NotUtf8 Unclosed UnmatchedEnd Nested(marker outer_line) NoEnd(marker) NoName(marker) UnknownKind(kind known)
        UnknownName(item name known) Results(path reason) MalformedKey(key) NoFigureFile(path command)
    }
    WriteUpError { Analysis(0) Io(action path source) Markers(path errors) }
}

structs! { telegraft_formats::places:
    Even { rtt client_rtt sync }
}

enums! { telegraft_formats::places:
    MatrixError {
        NoSites NoCorner(0) SecondTable(0) Width(0 1 2) NoPair(0) OneWay(0) Unit(0 1) NoTime(0 1 2) Ambiguous(0 1 2)
    }
    PlaceError {
        NoSites(0) UnknownSite(setting site known) Count(0 1) LeaderAlone(0 1) NoSuchReplica(0 1) MissingPair(0 1)
        TooFar(0 1 2) TooSlow(0)
    }
}

structs! { telegraft_formats::results:
    ElectionRow { schema_version run_id killed leader elected_ms uncertainty_ms first_write_ms terms limit_ms }
    Probed { environment fdatasync_stalls }
}

enums! { telegraft_formats::results:
    MeasuredColumn {
        ConnectionsUsed ConnectionsLacking MachineOthers PausedMs ListenOverflows ConnectionsAllowed Overloaded
        CpusExceeded
    }
    SanityCheck { Certain(0 1) Likely(0 1) }
    SettingValue { Number(0) Word(0) }
}

enums! { telegraft_formats::results::cause:
    Cause {
        Overload(0) Pause(0) Connections(0 1) Opening(0) ListenQueue(0) Generator(0) OtherPrograms(0) OverShare(0)
        Host(0) Backlog(0 1) FullMachine(0) Stall(0)
    }
}

structs! { telegraft_formats::results::slo:
    Measured {
        operation due missed ok_per_s response_p50 response_p90 response_p95 response_p99 response_p999 response_max
    }
    Miss { operation what measured bound factor }
}

structs! { telegraft_formats::results::stress:
    LinkTotals { frames lost duplicated reordered delayed dropped_by_cuts broken }
    StressVerdict {
        schema_version run_id judgement reasons command seed replicas clients rooms duration_s links cuts_counted
        durability faults course skipped passed_over link_totals heal_ms deaths failures wrong_answers wrong_examples
        retries refused_below_window refused_as_dropped checkpoints_received delivered check
    }
    Tally { scheduled done happened }
}

enums! { telegraft_formats::results::stress:
    FaultKind { Kill Pause Restart Partition Delay Throttle Loss Duplicate Reorder DiskFull Members }
    Judgement { Violated Interrupted Failed Inconclusive Consistent }
    Situation { IsolatedLeader PausedLeader LaggingFollower KilledLeader KilledCluster }
}

enums! { telegraft_formats::settings:
    Kind { Count(0 1) Size(0) Rate Cpus Bandwidth Delay(0) Timeout Interval Sites(0) Words(0) }
    Refusal {
        Text(0) Timeout(0) NoTimeout Sites(0) Zero NoRate(0) NoCpus(0) TooLong(0) TooNarrow Unknown(0) Bounds(0 1 2)
    }
    Topic { Subject Volume Arrival Requests ClientNetwork Replicas Tuning Security Conditions Places Peers Elections }
    Value { Count(0) Bytes(0) Rate(0) Cpus(0) Time(0) Timeout(0) Word(0) }
}

enums! { telegraft_formats::settings::sites:
    BadText { Name(0) Reserved Pairs(0) SparePair(0 1) TooManySites }
    Form { Site Placement RoundTrips }
}

structs! { telegraft_formats::suite:
    Loaded { suite note has_duration precision }
}

structs! { telegraft_formats::systems:
    SystemFile { name path directory text command peer has }
}

enums! { telegraft_formats::systems:
    System { Telegraft Null Etcd Nats File(0) }
}

structs! { telegraft_formats::workload::text:
    NulBytes {}
}

structs! { telegraft_formats::workload::trace:
    RecordingSummary { path steps }
}

enums! { telegraft_formats::workload::trace:
    Meaning { Offset Date Time User Operation Room Size Text }
    RecordError { Io(action path source) Lost(path lost steps) TooMany(path) Nothing(path) }
}

structs! { telegraft_generator::audit:
    Expected { nonce rooms share ledgers gapless }
    ReplicaView { replica content messages findings }
}

structs! { telegraft_generator::body:
    MessageId { client number }
}

structs! { telegraft_generator::driver:
    Applied { id index last_index }
    Delivered { room_id seq id }
    Endpoint { url advertised }
    Failed { trouble maybe detail }
    FileProgram { 0 }
    InboxRead { messages cursor }
    Installed { system binary version warning }
    Limits { operation attempt }
    NewMessage { id room_id content }
    Page { room_id after limit }
    Populated { users rooms sessions }
    Programs { etcd nats }
    Sent { room_id seq index }
    SetUpParams {
        nonce people connections consistency targets transport has_ids prefill_bytes share all_users deadline
    }
    Tries { attempts troubles }
}

enums! { telegraft_generator::driver:
    NotInstalled {
        Missing(program origin option) OnHost(0) Unusable(binary reason) Old(binary version oldest origin option)
    }
    SetUpError {
        Routes(0) EmptyShard(share connections) Request(method path reason) Answer(method path reason) Missing(path)
        FirstMessages(0) Task(0)
    }
    Trouble { Refused Reset Timeout Malformed Wrong Status(0) }
}

structs! { telegraft_generator::driver::telegraft::call:
    Caller { connections routes client operations limits delay transport }
    FailedTry { failed names_leader body }
}

structs! { telegraft_generator::driver::telegraft::inspector:
    Status { role term applied_index last_index }
}

enums! { telegraft_generator::driver::telegraft::routes:
    RoutesError { Empty NotHttp(0) NotUrl(url reason) }
}

enums! { telegraft_generator::driver::telegraft::target:
    AddressError { Empty NotUrl(text reason) NotHttp(0) NotBare(0) NoHost(0) }
    StatusError { Request(0) NotReplica }
    TargetError {
        Empty Unusable(url reason is_only_one) SeveralNulls DifferentClusters(0) SameReplica(urls id cluster) IsNull(0)
        Other(0) IsReplica(url id)
    }
}

structs! { telegraft_generator::engine:
    Load { threads work start window drain stop seconds recording }
    Loaded { clients writes timing backlog recording }
}

enums! { telegraft_generator::engine:
    LoadError { Thread(0) Runtime(0) Timer(0) ThreadPanicked ClientPanicked(0) }
    LoadPlan { Closed(0) Open(timeline targets growth) }
}

enums! { telegraft_generator::engine::client:
    Ending { Ok Failed Unknown }
}

structs! { telegraft_generator::engine::collect:
    Collected { total rows ok p50_us }
    Tick { second counts queued }
}

structs! { telegraft_generator::engine::ledger:
    Ledger { sent acknowledged unknown last_index hash }
    Receipt { room_id seq author bytes }
}

structs! { telegraft_generator::engine::recorder:
    Counts { attempts retries ok failed unknown unfinished completed ok_per_100ms troubles response service }
    Second { second counts queued }
    Times { due taken done }
    Timing { lag queue delay busy most_open }
    Window { from to }
}

enums! { telegraft_generator::engine::world:
    Checks { Full MayBeStale Ascending(fresh) Shape }
}

enums! { telegraft_generator::plan:
    StepSource { Drawn(0) Recorded(trace speed) }
}

enums! { telegraft_generator::plan::draw:
    DrawError { Choice(0) SizeOrder(min max) Median(0) Sigma(0) }
    Sizes { Uniform(min max) LogNormal(median sigma min max) Table(sizes weights) }
}

enums! { telegraft_loadgen::job:
    JobError {
        Suite(0) Results(0) Resume(directory reason) Random(0) Scenario(0) LongRecording(0) Faults(0) Record(runs)
        Search(0) NotInstalled(0) Hosts(0) Run(run_id reason)
    }
    ResumeError {
        Results(0) NoNonce Rows(problems suite) NotOurs(0) NoSystemFile(0) NoHosts(0) OtherMachines OtherTestbed(0)
        OtherSystem(0) SystemFileChanged(given copy) RecordingChanged(0)
    }
    SearchError { Bounds(option value bounds) Recording(0) Faults(0) NoSlo(0) }
}

// This type is hidden, but `Places::uneven` returns it.
structs! { telegraft_cluster::testbed::conditions:
    Uneven { round_trips slow_disk }
}

// A renamed item keeps its former name.
#[expect(deprecated, reason = "older programs use these names")]
const _: () = {
    use telegraft_formats::results::{Ceiling, Measure, RunLine, SanityCheck};
    use telegraft_generator::driver::{Scene, SetUpParams};
    use telegraft_generator::engine::Load;
    use telegraft_generator::engine::recorder::{Recorder, Second};

    let _: fn(&RunLine) -> Option<f64> = |line| line.measures.get(Measure::PausedMs);
    let _: SanityCheck = Ceiling::Certain("ok", 1.0);
    let _: fn(Scene) -> SetUpParams = |scene| scene;
    let _: fn(&mut Recorder) -> Option<Second> = Recorder::take_over;
    let _: fn(&Load) -> usize = Load::thread_count;
};
