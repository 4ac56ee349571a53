//! Tests clusters with certificates, through a client that shares no code with Telegraft's.

use std::fs;
use std::io::{self, Read, Write};
use std::net::TcpStream;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use rustls::client::verify_server_name;
use rustls::crypto::CryptoProvider;
use rustls::pki_types::pem::PemObject;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::server::ParsedCertificate;
use rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};
use telegraft_cluster::tls::{CertFiles, ReplicaCerts};
use tokio_tungstenite::tungstenite::client::IntoClientRequest;
use tokio_tungstenite::tungstenite::{self, Message};

use crate::harness::{TIMEOUT, slot, until};
use crate::launched::Launched;
use crate::runs::{Results, path_in, run};

type Secured = StreamOwned<ClientConnection, TcpStream>;

pub(crate) fn read(certs: &str, name: &str) -> String {
    let text = fs::read_to_string(Path::new(certs).join(name));
    text.expect("the file exists").trim().to_owned()
}

/// Joins files that OpenSSL has made.
pub(crate) fn fixture(names: &[&str]) -> String {
    let directory = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/data/certificates");
    names
        .iter()
        .map(|name| read(directory, name) + "\n")
        .collect()
}

/// Connects as a client that trusts the authorities in `trusted`, and shows the certificate in `own`.
pub(crate) fn connect(address: &str, trusted: &str, own: Option<&str>) -> Secured {
    let pem = |certs, name| {
        CertificateDer::from_pem_slice(read(certs, name).as_bytes()).expect("the files are valid")
    };
    let mut roots = RootCertStore::empty();
    let authorities = read(trusted, "ca.pem");
    roots.add_parsable_certificates(
        CertificateDer::pem_slice_iter(authorities.as_bytes()).flatten(),
    );
    #[expect(deprecated, reason = "the build has one provider")]
    let config = ClientConfig::builder().with_root_certificates(roots);
    let config = match own {
        Some(own) => {
            let key = PrivateKeyDer::from_pem_slice(read(own, "replica.key").as_bytes())
                .expect("the files are valid");
            let config = config.with_client_auth_cert(vec![pem(own, "replica.pem")], key);
            config.expect("the files are valid")
        }
        None => config.with_no_client_auth(),
    };
    let tls = ClientConnection::new(
        Arc::new(config),
        "localhost".try_into().expect("it is a name"),
    )
    .expect("the files are valid");
    let stream = TcpStream::connect(address.trim_start_matches("https://")).expect("it listens");
    stream
        .set_read_timeout(Some(TIMEOUT))
        .expect("it is a socket");
    StreamOwned::new(tls, stream)
}

/// Sends a request like `GET /healthz`, and returns the whole answer.
pub(crate) fn ask(
    mut stream: impl Read + Write,
    request: &str,
    token: &str,
    body: &str,
) -> io::Result<String> {
    let token = match token {
        "" => String::new(),
        token => format!("authorization: Bearer {token}\r\n"),
    };
    let headers = "host: localhost\r\nconnection: close\r\ncontent-type: application/json";
    let length = body.len();
    write!(
        stream,
        "{request} HTTP/1.1\r\n{token}{headers}\r\ncontent-length: {length}\r\n\r\n{body}"
    )?;
    let mut answer = Vec::new();
    match stream.read_to_end(&mut answer) {
        Err(error) if answer.is_empty() => Err(error),
        _ => Ok(String::from_utf8(answer).expect("it is text")),
    }
}

pub(crate) async fn make_certs(dir: &Path, name: &str) -> String {
    let certs = path_in(dir, name);
    run(&["certs", &certs]).await.exits_with(0);
    certs
}

#[tokio::test(flavor = "multi_thread")]
async fn each_token_allows_its_routes_at_every_replica() {
    let dir = tempfile::tempdir().unwrap();
    let certs = make_certs(dir.path(), "certs").await;
    let (chat, admin) = (read(&certs, "token"), read(&certs, "admin-token"));
    let cluster = Launched::start(&["--certs", &certs]).await;
    // Connections that never finish their handshake hold nobody up.
    let address = cluster.replicas[0].url.trim_start_matches("https://");
    let stalled: Vec<TcpStream> = (0..50)
        .map(|_| TcpStream::connect(address).unwrap())
        .collect();
    stalled
        .iter()
        .for_each(|mut it| it.write_all(&[22, 3, 1]).unwrap());

    for replica in &cluster.replicas {
        let status = |request, token: &str, body| {
            let answer = ask(connect(&replica.url, &certs, None), request, token, body).unwrap();
            answer[9..12].parse::<u16>().unwrap()
        };
        assert_eq!(status("GET /healthz", "", ""), 200);
        for request in [
            "GET /v1/status",
            "GET /metrics",
            "POST /v1/sessions",
            "DELETE /v1/members/9",
        ] {
            assert_eq!(status(request, "", ""), 401, "{request}");
            assert_eq!(status(request, &chat[1..], ""), 401, "{request}");
        }
        for request in [
            "DELETE /v1/members/9",
            "PUT /v1/members/9",
            "POST /v1/leader",
        ] {
            assert_eq!(status(request, &chat, "{}"), 403, "{request}");
        }
        // Followers forward these. An election may be in the way.
        for (request, token, expected) in [
            ("POST /v1/sessions", &chat, 201),
            ("DELETE /v1/members/9", &admin, 404),
        ] {
            let answered = async || Some(status(request, token, "")).filter(|status| *status < 500);
            assert_eq!(until(request, answered).await, expected, "{request}");
        }
    }
    let plain = ask(TcpStream::connect(address).unwrap(), "GET /healthz", "", "").unwrap();
    assert!(
        plain.starts_with("HTTP/1.1 400") && plain.contains("tls-required"),
        "{plain}"
    );

    let first_answer = |frame: String| {
        let stream = connect(address, &certs, None);
        let (mut socket, _) = tungstenite::client("wss://localhost/v1/socket", stream).unwrap();
        socket.send(Message::text(frame)).unwrap();
        socket.read().unwrap().to_string()
    };
    let auth = |token: &str| format!(r#"{{"id":1,"op":"auth","token":"{token}"}}"#);
    assert!(first_answer(auth(&chat)).contains(r#""status":204"#));
    // A browser may send the content of the file as it is.
    assert!(first_answer(auth(&format!(r"{chat}\n"))).contains(r#""status":204"#));
    for frame in [
        auth("wrong"),
        r#"{"id":1,"op":"read","room_id":1}"#.to_owned(),
    ] {
        assert!(first_answer(frame).contains(r#""status":401"#));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_handshake_takes_the_cheap_group_unless_the_client_has_only_p384() {
    use rustls::crypto::ring::kx_group::{SECP384R1, X25519};
    let dir = tempfile::tempdir().unwrap();
    let certs = make_certs(dir.path(), "certs").await;
    let data = path_in(dir.path(), "data");
    let cluster = Launched::start(&["--certs", &certs, "--data-dir", &data]).await;
    let mut roots = RootCertStore::empty();
    roots
        .add(CertificateDer::from_pem_slice(read(&certs, "ca.pem").as_bytes()).unwrap())
        .unwrap();
    for (kx_groups, chosen) in [
        (vec![SECP384R1, X25519], X25519),
        (vec![SECP384R1], SECP384R1),
    ] {
        #[expect(deprecated, reason = "the build has one provider")]
        let provider = CryptoProvider {
            kx_groups,
            ..rustls::crypto::ring::default_provider()
        };
        let config = ClientConfig::builder_with_provider(Arc::new(provider))
            .with_safe_default_protocol_versions();
        let config = config
            .unwrap()
            .with_root_certificates(roots.clone())
            .with_no_client_auth();
        let mut stream = connect(&cluster.replicas[0].url, &certs, None);
        stream.conn =
            ClientConnection::new(Arc::new(config), "localhost".try_into().unwrap()).unwrap();
        assert!(
            ask(&mut stream, "GET /healthz", "", "")
                .unwrap()
                .contains(" 200 ")
        );
        assert_eq!(
            stream.conn.negotiated_key_exchange_group().unwrap().name(),
            chosen.name()
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn strangers_are_refused_with_the_cause() {
    let dir = tempfile::tempdir().unwrap();
    let certs = make_certs(dir.path(), "certs").await;
    let foreign = make_certs(dir.path(), "foreign").await;
    // The cluster also trusts an authority that has signed a certificate for something else.
    let other = path_in(dir.path(), "other");
    let files = CertFiles::with_names(
        vec!["printer".to_owned()],
        SystemTime::now(),
        CertFiles::DEFAULT_DAYS,
    )
    .unwrap();
    files.write(other.as_ref()).unwrap();
    let both = format!("{}\n{}\n", read(&certs, "ca.pem"), read(&other, "ca.pem"));
    fs::write(Path::new(&certs).join("ca.pem"), both).unwrap();
    let data = path_in(dir.path(), "data");
    let cluster = Launched::start(&["--certs", &certs, "--data-dir", &data]).await;

    let strangers = [
        (Some(&foreign), "not signed by the authority"),
        (Some(&other), "lacks the name replica.telegraft"),
        (None, "shows no certificate"),
    ];
    for (replica, (own, cause)) in cluster.replicas.iter().zip(strangers) {
        let mut stream = connect(&replica.peer, &certs, own.map(String::as_str));
        assert!(!matches!(stream.read(&mut [0]), Ok(1)), "{cause}");
        let log = replica.data_dir.with_extension("log");
        let says = async || {
            fs::read_to_string(&log)
                .unwrap()
                .contains(cause)
                .then_some(())
        };
        until(cause, says).await;
    }

    let targets = cluster.targets();
    let status = async |more: &[&str]| {
        run(&[&["admin", "status", "--target", &targets], more].concat()).await
    };
    status(&["--certs", &certs])
        .await
        .exits_with(0)
        .says(&["leader"]);
    status(&["--certs", &foreign])
        .await
        .exits_with(1)
        .says(&["not signed by the authority"]);
    status(&[]).await.exits_with(2).says(&["--certs"]);
}

#[tokio::test]
async fn secrets_are_private_and_bad_certificates_stop_a_replica_at_once() {
    let dir = tempfile::tempdir().unwrap();
    let certs = make_certs(dir.path(), "certs").await;
    for secret in ["replica.key", "token", "admin-token"] {
        let found = fs::metadata(Path::new(&certs).join(secret)).unwrap();
        assert_eq!(found.permissions().mode() & 0o077, 0, "{secret}");
    }
    let token = read(&certs, "token");
    run(&["certs", &certs]).await.says(&["exists"]);
    assert_eq!(read(&certs, "token"), token);

    let long_ago = SystemTime::now() - Duration::from_secs(20 * 365 * 24 * 3600);
    let files = CertFiles::with_names(
        vec!["replica.telegraft".to_owned()],
        long_ago,
        CertFiles::DEFAULT_DAYS,
    )
    .unwrap();
    let expired = path_in(dir.path(), "expired");
    files.write(expired.as_ref()).unwrap();
    let ended = run(&["cluster", "--certs", &expired]).await;
    assert_ne!(ended.says(&["replica.pem", "has expired"]).code, Some(0));
}

#[tokio::test]
async fn common_mistakes_in_certificates_are_named_with_their_remedy() {
    let dir = tempfile::tempdir().unwrap();
    let certs = make_certs(dir.path(), "certs").await;
    let load = |ca: &str, chain: &[&str], key: &str| {
        for (name, parts) in [
            ("ca.pem", &[ca][..]),
            ("replica.pem", chain),
            ("replica.key", &[key]),
        ] {
            fs::write(Path::new(&certs).join(name), fixture(parts)).unwrap();
        }
        ReplicaCerts::load(certs.as_ref()).map_err(|error| error.to_string())
    };
    let (own, issuer, key) = ("below-intermediate.pem", "intermediate.pem", "replica.key");
    load("ca.pem", &[own, issuer], key).unwrap();
    for (loaded, words) in [
        (
            load("self-signed.pem", &["self-signed.pem"], key),
            ["that of an authority", "CA:FALSE"],
        ),
        (
            load("ca.pem", &[issuer, own], key),
            ["wrong order", "own first"],
        ),
        (
            load("ca.pem", &[own], key),
            ["not signed", "intermediate certificate is missing"],
        ),
        (
            load("ca.pem", &["version-1.pem"], key),
            ["version 1", "-copy_extensions copy"],
        ),
        (
            load("ca.pem", &["sha-512.pem"], key),
            ["ECDSA with SHA-512", "-sha256"],
        ),
        (
            load("ca.pem", &["p-521.pem"], "p-521.key"),
            ["replica.key cannot be used", "P-521: make a key of P-256"],
        ),
    ] {
        let error = loaded.unwrap_err();
        assert!(words.iter().all(|words| error.contains(words)), "{error}");
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn a_socket_opens_for_the_replicas_own_names_and_for_listed_pages() {
    let dir = tempfile::tempdir().unwrap();
    let certs = path_in(dir.path(), "certs");
    run(&["certs", &certs, "--host", "*.chat.example"])
        .await
        .exits_with(0);
    let cluster = Launched::start(&[
        "--certs",
        &certs,
        "--allow-origin",
        "https://proxy.example:8443",
    ])
    .await;
    let url = &cluster.replicas[0].url;
    let (_, port) = url.rsplit_once(':').unwrap();
    for (host, origin, is_accepted) in [
        ("localhost", &*format!("https://localhost:{port}"), true),
        ("localhost", &*format!("http://localhost:{port}"), true),
        ("localhost", "https://proxy.example:8443", true),
        ("a.chat.example", "https://a.chat.example", true),
        ("a.chat.example:7100", "http://a.chat.example:7100", true),
        ("a.chat.example", "http://a.chat.example", false),
        ("a.chat.example", "https://b.chat.example", false),
        ("a.chat.example", "https://a.chat.example:8443", false),
        ("rebound.example", "https://rebound.example", false),
    ] {
        let mut request = format!("wss://{host}/v1/socket")
            .into_client_request()
            .unwrap();
        request
            .headers_mut()
            .insert("origin", origin.parse().unwrap());
        match tungstenite::client(request, connect(url, &certs, None)) {
            Ok(_) => assert!(is_accepted, "{origin}"),
            Err(error) => assert!(
                !is_accepted && error.to_string().contains("403"),
                "{origin}: {error}"
            ),
        }
    }
}

#[tokio::test]
async fn the_recipe_for_kubernetes_covers_the_names_in_the_manifest() {
    let root = env!("CARGO_MANIFEST_DIR");
    let (docs, manifest) = (
        read(root, "docs/operating/hosts.md"),
        read(root, "deploy/kubernetes.yaml"),
    );
    let between = |text: &str, start, end| {
        let (_, rest) = text.split_once(start).unwrap();
        rest.split_once(end).unwrap().0.to_owned()
    };
    let dir = tempfile::tempdir().unwrap();
    let certs = path_in(dir.path(), "certs");
    let hosts = between(&docs, "telegraft certs certs --host '", "'");
    assert_eq!(
        run(&["certs", &certs, "--host", &hosts])
            .await
            .exits_with(0)
            .stderr,
        ""
    );
    let certificate =
        CertificateDer::from_pem_slice(read(&certs, "replica.pem").as_bytes()).unwrap();
    let certificate = ParsedCertificate::try_from(&certificate).unwrap();
    let advertised = between(&manifest, "--advertise-url=https://", ":");
    let for_clients = between(&manifest, "  name: ", "\n") + ".default.svc";
    for name in [
        advertised
            .replace("$(ID)", "1")
            .replace("$(NAMESPACE)", "default"),
        for_clients,
    ] {
        verify_server_name(&certificate, &name.try_into().unwrap()).unwrap();
    }

    let short = run(&["certs", &path_in(dir.path(), "short"), "--host", "*.chat"]).await;
    short
        .exits_with(0)
        .says(&["warning", "*.chat,", "two labels"]);
}

#[tokio::test]
async fn certs_warns_of_a_lifetime_that_safari_refuses() {
    let dir = tempfile::tempdir().unwrap();
    for (days, is_refused) in [("817", false), ("818", true)] {
        let made = run(&["certs", &path_in(dir.path(), days), "--days", days]).await;
        assert_eq!(made.exits_with(0).stderr.contains("Safari"), is_refused);
    }
}

#[test]
fn git_and_docker_ignore_the_secrets_that_the_docs_make() {
    let root = env!("CARGO_MANIFEST_DIR");
    let docs = read(root, "docs/operating/tls.md") + &read(root, "docs/operating/hosts.md");
    let commands = docs
        .lines()
        .filter_map(|line| line.strip_prefix("telegraft certs "));
    let made: Vec<&str> = commands.filter_map(|rest| rest.split(' ').next()).collect();
    assert!(made.contains(&"certs"));
    for file in [".gitignore", ".dockerignore"] {
        let text = read(root, file);
        let ignored: Vec<&str> = text.lines().map(|line| line.trim_matches('/')).collect();
        assert!(
            made.iter().all(|it| ignored.contains(it)),
            "{file}: {made:?}"
        );
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn bench_measures_with_and_without_tls() {
    let _slot = slot().await;
    let dir = tempfile::tempdir().unwrap();
    let out = path_in(dir.path(), "out");
    let command = "bench send-only --replicas 3 --systems telegraft --tls off,on --transport websocket --targets any \
                   --clients 4 --trials 1 --warmup 0s --duration 500ms --quiet --out";
    let arguments: Vec<&str> = command.split_whitespace().chain([&*out]).collect();
    run(&arguments).await.exits_with(0);
    let results = Results::open(out);
    let rows = results.runs().into_iter().map(|id| results.row(id, "all"));
    let rows = rows.map(|row| (row.tls.as_ref().unwrap().as_str(), row.audit.as_str()));
    let mut rows: Vec<_> = rows.collect();
    rows.sort_unstable();
    assert_eq!(rows, [("off", "ok"), ("on", "ok")]);
}
