//! Tests that workload files may vary in case, number format and encoding.

use super::*;

fn load(workload: &str) -> Result<Suite, SuiteError> {
    load_in(directory(SUITE, workload).path(), &Overrides::default())
}

#[test]
fn names_may_have_any_case() {
    let text = replaced(WORKLOAD, "rooms = 4", "rooms = 4\npopularity = \"latest\"");
    let text = format!("consistency = \"lease\"\n{text}");
    let capitals = text
        .replace("closed", "CLOSED")
        .replace("lease", "Lease")
        .replace("latest", "Latest");
    assert_eq!(load(&capitals).unwrap(), load(&text).unwrap());
}

#[test]
fn fractions_may_be_percentages() {
    let parse_failed_fraction = |value: &str| {
        let suite = load(&format!("{WORKLOAD}[slo.send]\nfailed = \"{value}\"\n"));
        let suite = suite.map_err(|error| error.to_string())?;
        Ok::<_, String>(suite.workloads[0].slo["send"].failed.unwrap())
    };
    for (text, fraction) in [
        ("0.1%", 0.001),
        ("0.7 %", 0.007),
        ("100%", 1.0),
        ("0.5", 0.5),
    ] {
        assert_eq!(parse_failed_fraction(text), Ok(fraction), "{text}");
    }
    assert!(
        parse_failed_fraction("101%")
            .unwrap_err()
            .contains("out of bounds")
    );
    for text in ["0,1%", "%", "few"] {
        let error = parse_failed_fraction(text).unwrap_err();
        assert!(
            error.contains("takes a fraction, such as 0.001 or \"0.1%\""),
            "{error}"
        );
    }
}

#[test]
fn a_workload_in_another_encoding_is_refused_with_its_line() {
    let dir = directory(SUITE, "");
    let bytes = [b"#\ndescription = \"Caf\xe9\"", WORKLOAD.as_bytes()].concat();
    fs::write(dir.path().join("small.toml"), bytes).unwrap();
    let error = load_in(dir.path(), &Overrides::default()).unwrap_err();
    let expected = "small.toml:2: this line is not UTF-8: save the file as UTF-8";
    assert!(error.to_string().ends_with(expected), "{error}");
}

#[test]
fn control_characters_of_a_description_are_not_printed() {
    let description = "description = \"one\\n\\u001b[31mtwo\"";
    let dir = directory(
        &format!("{description}{SUITE}"),
        &format!("{description}{WORKLOAD}"),
    );
    let suite = load_in(dir.path(), &Overrides::default()).unwrap();
    for text in [
        suite::outline(&suite).unwrap(),
        suite::explain(&suite.workloads[0], suite.warmup, suite.duration),
    ] {
        assert!(text.contains("\n  one \u{fffd}[31mtwo.\n"), "{text}");
    }
}
