//! `telegraft certs`, and the option `--certs` of other commands.

use std::path::{Path, PathBuf};

use telegraft_cluster::tls::{CertFiles, ClientCerts, Right};
use telegraft_types::say;

use crate::exit::{Exit, Failure};
use crate::output;

/// Safari accepts a validity of 825 days. Certificates are backdated by 7 days, and their last
/// second is inclusive, which costs another day.
const MAX_DAYS_FOR_SAFARI: u16 = 817;

const EXAMPLES: &str = "\
Examples:
  Try TLS on this machine:
    telegraft certs certs
    telegraft cluster --certs certs
    curl --cacert certs/ca.pem -H \"authorization: Bearer $(cat certs/token)\" \\
      https://localhost:8351/v1/status

  Let curl and browsers reach the replicas by other names:
    telegraft certs certs --host chat.example.org --host 10.0.0.7

Files:
  ca.pem       the CA certificate that replicas and clients trust
  replica.pem  the certificate of all replicas
  replica.key  its key; only replicas need it
  token        lets a client use the chat, and read status and metrics
  admin-token  also lets it change the membership and transfer leadership";

/// Generate TLS certificates and tokens for a cluster.
///
/// Pass the directory to replicas and clients with --certs. Clients need only ca.pem and a token. docs/operating/tls.md explains renewal,
/// and how to use your own CA.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// Output directory. None of the files may exist yet.
    #[arg(value_name = "DIR")]
    directory: PathBuf,
    /// Name or address by which curl and browsers reach a replica; repeat it for several.
    ///
    /// localhost and the loopback addresses are always covered. Replicas and telegraft's own commands need no name.
    #[arg(long, value_name = "NAME", value_delimiter = ',')]
    host: Vec<String>,
    /// Days until the certificate expires.
    ///
    /// Safari rejects certificates that are valid for over 825 days, and this one is backdated by a week.
    #[arg(long, value_name = "N", default_value_t = CertFiles::DEFAULT_DAYS)]
    #[arg(value_parser = clap::value_parser!(u16).range(1..))]
    days: u16,
}

pub(crate) fn run(args: &Args) -> Result<Exit, Failure> {
    let paths = CertFiles::generate_for_days(&args.host, args.days)?.write(&args.directory)?;
    for host in args.host.iter().filter(|host| is_short_wildcard(host)) {
        say!(
            "warning: curl, Python and Node match no name with {host}, because a wildcard needs two labels after it. Use a \
             longer one, such as *.chat.default.svc, or list each name."
        );
    }
    if args.days > MAX_DAYS_FOR_SAFARI {
        say!(
            "warning: Safari rejects this certificate. It accepts up to --days {MAX_DAYS_FOR_SAFARI}."
        );
    }
    let lines = paths.iter().map(|path| format!("{}\n", path.display()));
    output::print(&lines.collect::<String>())?;
    Ok(Exit::Done)
}

fn is_short_wildcard(host: &str) -> bool {
    let rest = host.trim_end_matches('.').strip_prefix("*.");
    rest.is_some_and(|rest| !rest.contains('.'))
}

/// Loads the CA and the token for `right` from `directory`, if given, for all requests of this
/// process. Returns `urls`, switched to `https` in that case.
pub(crate) fn targets(
    urls: Vec<String>,
    directory: Option<&Path>,
    right: Right,
) -> Result<Vec<String>, Failure> {
    let Some(directory) = directory else {
        return match urls.iter().find(|url| url.starts_with("https://")) {
            Some(url) => Err(Failure::usage(format!(
                "{url} uses TLS: add --certs DIR, with ca.pem and a token in DIR"
            ))),
            None => Ok(urls),
        };
    };
    // Fall back to the chat's token. That is enough for the status, and otherwise the replica says
    // which token is missing.
    let has_token = directory.join(right.file()).exists();
    ClientCerts::load(directory, if has_token { right } else { Right::Chat })?.use_in_process();
    Ok(urls
        .iter()
        .map(|url| url.replacen("http://", "https://", 1))
        .collect())
}
