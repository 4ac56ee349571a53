//! Lists the keys for `\TelegraftValue` at the end of the experiments' tables. They are those of the
//! report's table, which may have further columns.

use super::generated::GeneratedFile;
use crate::report::single_experiment::OwnReport;

pub(super) fn append(files: &mut [GeneratedFile], reports: &[OwnReport]) {
    for report in reports {
        for table in report.document.tables() {
            let name = format!("{}/table-{}.tex", report.id, table.name);
            if let Some(file) = files.iter_mut().find(|file| file.name == name) {
                file.content.extend(table.key_comments.as_bytes());
            }
        }
    }
}
