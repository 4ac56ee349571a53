//! Keeps a replica's credentials up to date with its files.

use std::sync::{Arc, PoisonError, RwLock, Weak};
use std::thread;
use std::time::{Duration, Instant, SystemTime};

use super::credentials::Credentials;
use super::files::CertsError;
use super::{DAY, REREAD_INTERVAL};

/// Changed files are used only if they stay the same for this time. A half-written `ca.pem` could pass all checks.
const SETTLE_TIME: Duration = Duration::from_millis(100);

/// The last good credentials of a directory.
#[derive(Debug)]
pub(super) struct LiveCredentials(RwLock<State>);

#[derive(Clone, Debug)]
struct State {
    credentials: Arc<Credentials>,
    /// Why the current files are refused, if they have changed since `credentials` was loaded.
    refusal: Option<Arc<CertsError>>,
}

impl LiveCredentials {
    /// Starts a thread that watches the files until the result is dropped. A disk that hangs delays only this thread.
    pub(super) fn start(first: Credentials) -> Result<Arc<Self>, CertsError> {
        let renewed = Arc::new(LiveCredentials(RwLock::new(State {
            credentials: Arc::new(first),
            refusal: None,
        })));
        let mut log = WarningLog::default();
        log.write(renewed.warning());
        let followed = Arc::downgrade(&renewed);
        let thread = thread::Builder::new().name("certs".to_owned());
        let started = thread.spawn(move || follow(&followed, log));
        started.map_err(CertsError::Thread)?;
        Ok(renewed)
    }

    fn state(&self) -> State {
        let state = self.0.read().unwrap_or_else(PoisonError::into_inner);
        state.clone()
    }

    pub(super) fn credentials(&self) -> Arc<Credentials> {
        self.state().credentials
    }

    /// Returns a warning if the certificate expires soon or has expired, or if changed files were refused.
    pub(super) fn warning(&self) -> Option<String> {
        let state = self.state();
        let expiry = state.credentials.expiry.warning(SystemTime::now());
        let refusal = state.refusal.map(|why| {
            format!("the replica keeps its earlier certificates and tokens, because {why}")
        });
        let warnings: Vec<String> = expiry.into_iter().chain(refusal).collect();
        (!warnings.is_empty()).then(|| warnings.join("; "))
    }

    fn renew(&self) {
        let old = self.credentials();
        let (credentials, refusal) = match reload_if_changed(&old) {
            Ok(None) => (old, None),
            Ok(Some(new)) => (Arc::new(new), None),
            Err(why) => (old, Some(Arc::new(why))),
        };
        let mut state = self.0.write().unwrap_or_else(PoisonError::into_inner);
        let is_new = !Arc::ptr_eq(&state.credentials, &credentials);
        let expires = httpdate::fmt_http_date(credentials.expiry.time);
        *state = State {
            credentials,
            refusal,
        };
        drop(state);
        if is_new {
            tracing::info!(
                expires,
                "the replica uses its renewed certificates and tokens"
            );
        }
    }
}

/// Returns new credentials if the files have changed, and nobody is writing them.
fn reload_if_changed(old: &Credentials) -> Result<Option<Credentials>, CertsError> {
    let contents = old.contents.read_again()?;
    if contents == old.contents {
        return Ok(None);
    }
    thread::sleep(SETTLE_TIME);
    let is_settled = contents.read_again()? == contents;
    is_settled.then(|| Credentials::new(contents)).transpose()
}

fn follow(renewed: &Weak<LiveCredentials>, mut log: WarningLog) {
    loop {
        thread::sleep(REREAD_INTERVAL);
        let Some(renewed) = renewed.upgrade() else {
            return;
        };
        // Refused files are tried again, because a certificate may become valid while they stay the same.
        renewed.renew();
        log.write(renewed.warning());
    }
}

/// Logs a warning when it is new, and then once a day.
#[derive(Default)]
struct WarningLog {
    last: Option<(String, Instant)>,
}

impl WarningLog {
    fn write(&mut self, warning: Option<String>) {
        match (warning, &self.last) {
            (None, _) => self.last = None,
            (Some(warning), Some((last, time))) if warning == *last && time.elapsed() < DAY => {}
            (Some(warning), _) => {
                tracing::warn!("{warning}");
                self.last = Some((warning, Instant::now()));
            }
        }
    }
}
