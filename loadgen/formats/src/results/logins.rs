//! Keeps SSH logins, as in `me@h1`, out of results.

/// Returns the names by which results know these hosts: without their logins. If two names would
/// then be equal, the later one gets a number, as in `h1#2`. No host can have such a name.
pub fn host_names<'a>(with_logins: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let hosts: Vec<&str> = with_logins.into_iter().map(without_login).collect();
    let numbered = |(index, host): (usize, &&str)| match hosts[..index]
        .iter()
        .filter(|other| *other == host)
        .count()
    {
        0 => (*host).to_owned(),
        earlier => format!("{host}#{}", earlier + 1),
    };
    hosts.iter().enumerate().map(numbered).collect()
}

/// Removes the logins from the value of `--hosts` in a command line.
pub fn command_without_logins(command: &str) -> String {
    let Some((before, hosts)) = command.split_once(" --hosts ") else {
        return command.to_owned();
    };
    let words = hosts.split_inclusive([',', ' ', '\'', '"']);
    let hosts: String = words.map(without_login).collect();
    format!("{before} --hosts {hosts}")
}

fn without_login(name: &str) -> &str {
    name.rsplit('@').next().unwrap_or(name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn hosts_stay_distinct_without_their_logins() {
        let names = host_names(["ada@h1", "h2", "bob@uni.example@h1"]);
        assert_eq!(names, ["h1", "h2", "h1#2"]);
        assert_eq!(
            command_without_logins("stress --hosts 'ada@h1,ada@h2, h3' --insecure"),
            "stress --hosts 'h1,h2, h3' --insecure"
        );
    }
}
