//! The names of the users who have joined through the dashboard. The chat has no route from an id
//! to a name, so a file in the data directory keeps them for the next start.

use std::collections::BTreeMap;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use telegraft_types::say;
use tempfile::NamedTempFile;
use tokio::task::JoinSet;

use super::join;

/// A JSON array of names. ⚠ It has no ids, because a restored chat may give them to other users.
const FILE: &str = "dashboard-users.json";
/// The most users whose names the dashboard knows.
const MAX_NAMES: usize = 200;
/// The most lookups at once at one replica.
const MAX_LOOKUPS: usize = 50;

pub(in crate::cluster) struct Names {
    data_dir: PathBuf,
    pub(super) by_id: BTreeMap<u64, String>,
    /// The stored names whose lookup has failed. They stay in the file for the next start.
    unresolved: Vec<String>,
}

impl Names {
    /// Reads the names in `data_dir`, and asks one of the replicas at `urls` for their ids.
    pub(in crate::cluster) async fn load(data_dir: &Path, urls: &[String]) -> Names {
        // Without the file, the dashboard shows numbers until the users join again.
        let bytes = fs::read(data_dir.join(FILE)).unwrap_or_default();
        let mut stored: Vec<String> = serde_json::from_slice(&bytes).unwrap_or_default();
        stored.truncate(MAX_NAMES);
        let mut names = Names {
            data_dir: data_dir.to_owned(),
            by_id: BTreeMap::new(),
            unresolved: stored,
        };
        if let Some(name) = names.unresolved.first()
            && let Some(url) = find_serving_replica(urls, name).await
        {
            names.resolve(&url).await;
        }
        names
    }

    async fn resolve(&mut self, url: &str) {
        for chunk in self.unresolved.clone().chunks(MAX_LOOKUPS) {
            let lookups: JoinSet<_> = chunk
                .iter()
                .map(|name| look_up(url.to_owned(), name.clone()))
                .collect();
            let results = lookups.join_all().await;
            let has_failed = results.iter().any(Option::is_none);
            for Lookup { name, id, .. } in results.into_iter().flatten() {
                self.unresolved.retain(|stored| *stored != name);
                self.by_id.extend(id.map(|id| (id, name)));
            }
            // Each further chunk could take its whole time limit too.
            if has_failed {
                return;
            }
        }
    }

    pub(super) fn insert(&mut self, id: u64, name: String) {
        self.unresolved.retain(|stored| *stored != name);
        if self.by_id.insert(id, name).is_some() {
            return;
        }
        if self.by_id.len() > MAX_NAMES {
            self.by_id.pop_first();
        }
        if let Err(error) = self.store() {
            say!(
                "telegraft: cannot write {FILE}, so a restart forgets the dashboard's names: {error}"
            );
        }
    }

    /// Replaces the file. Only its owner can read it.
    fn store(&self) -> io::Result<()> {
        let file = NamedTempFile::new_in(&self.data_dir)?;
        let names = self.by_id.values().chain(&self.unresolved);
        let names: Vec<&String> = names.take(MAX_NAMES).collect();
        fs::write(&file, serde_json::to_vec(&names)?)?;
        file.persist(self.data_dir.join(FILE))?;
        Ok(())
    }
}

/// The response of the replica at `url` to a lookup.
struct Lookup {
    url: String,
    name: String,
    /// None if the chat has no such user.
    id: Option<u64>,
}

/// Returns none if the replica cannot say whether the user exists.
async fn look_up(url: String, name: String) -> Option<Lookup> {
    let id = match join::find_user(&url, &name).await {
        Ok(id) => Some(id),
        Err(join::Error::Request(error)) if error.status() == Some(404) => None,
        Err(_) => return None,
    };
    Some(Lookup { url, name, id })
}

/// Returns the URL of the replica that is the first to look up `name`.
async fn find_serving_replica(urls: &[String], name: &str) -> Option<String> {
    let mut lookups: JoinSet<_> = urls
        .iter()
        .map(|url| look_up(url.clone(), name.to_owned()))
        .collect();
    while let Some(result) = lookups.join_next().await {
        if let Ok(Some(lookup)) = result {
            return Some(lookup.url);
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn unresolved_names_stay_in_the_file() {
        let data_dir = tempfile::tempdir().unwrap();
        let file = data_dir.path().join(FILE);
        fs::write(&file, r#"["ada","bob"]"#).unwrap();
        let mut names = Names::load(data_dir.path(), &[]).await;
        names.insert(2, "bob".to_owned());
        names.insert(3, "eve".to_owned());
        assert_eq!(fs::read_to_string(file).unwrap(), r#"["bob","eve","ada"]"#);
    }
}
