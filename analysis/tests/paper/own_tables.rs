//! The keys of `telegraft table --values`.

use std::fs;

use telegraft_analysis::report::query::{Query, TableFormat, TableLayout};
use telegraft_import::Choices;
use telegraft_test_support::has_program;

use super::experiments::sizes;
use super::lookup::VALUES;
use super::revising::Project;

/// Writes the values of a user's table of runs beside the paper, and returns the messages.
fn write_values(project: &Project, name: &str, csv: &str, layout: &TableLayout) -> Vec<String> {
    let file = project.root().join(format!("{name}.csv"));
    fs::write(&file, csv).unwrap();
    let query = Query {
        paths: vec![file],
        choices: Some(Choices::default()),
        ..Query::default()
    };
    let (table, values) = query.table_with_values(layout, 80, Some(name)).unwrap();
    project.write(&format!("{name}.tex"), &values.unwrap());
    table.messages
}

#[test]
fn own_tables_load_beside_each_other_and_a_report_in_any_order_unless_they_share_a_name() {
    if !has_program("pdflatex") {
        return;
    }
    let project = Project::new();
    sizes(project.root(), "sizes");
    project.generate("sizes");
    let renamed = TableLayout {
        renames: vec!["replicas:3=three".parse().unwrap()],
        ..TableLayout::default()
    };
    let runs = "replicas,trial,throughput\n1,1,900\n1,2,900\n3,1,100\n3,2,1100\n";
    write_values(&project, "costs", runs, &renamed);
    let as_csv = TableLayout {
        format: TableFormat::Csv,
        ..TableLayout::default()
    };
    write_values(&project, "raw", runs, &as_csv);
    let routes = "workload,throughput\nGET /a,10\nGET /a/b,20\nc:\\d,30\n";
    let messages = write_values(&project, "routes", routes, &TableLayout::default());
    assert!(messages.concat().contains("“c:\\d”"), "{messages:?}");
    write_values(&project, "summary", "throughput\n70\n", &as_csv);

    // The trials of three replicas differ widely, so their mean has a mark.
    let known = [
        ("costs/1/ops_per_s", "900"),
        ("costs/3/ops_per_s", "600†"),
        ("raw/3/ops_per_s", "600†"),
        ("routes/GET /a/ops_per_s", "10.0"),
        ("routes/GET /a/b/ops_per_s", "20.0"),
        ("effects/replicas/1 -> 3/throughput/ratio", "0.333"),
    ];
    let commands = known.map(|(key, _)| format!("\\TelegraftValue{{{key}}}"));
    let own = "\\input{costs}\\input{raw}\\input{routes}";
    for inputs in [format!("{own}{VALUES}"), format!("{VALUES}{own}")] {
        let typeset = project.typeset_all(&inputs, &commands);
        assert_eq!(typeset, known.map(|(_, value)| value));
    }

    let summary = "\\input{summary}";
    let only_row = ["\\TelegraftValue{summary/ops_per_s}".to_owned()];
    assert_eq!(project.typeset_all(summary, &only_row), ["70.0"]);
    for inputs in [[summary, VALUES], [VALUES, summary], [summary, summary]] {
        let (is_compiled, log) = project.compile_text(&inputs.concat(), "text");
        assert!(!is_compiled && log.contains("named summary"), "{log}");
    }
}
