//! Reads the same rows in many formats.

use proptest::prelude::*;
use serde::Deserialize;

use super::*;

const COLUMNS: &[&str] = &["name", "count", "share", "note"];

/// The text that most of these tests convert to another format.
const SAMPLE: &str = "name,count,share,note\nada,120,0.5,\nbob,7,12.25,\"a, b\"\n";

#[derive(Clone, Debug, PartialEq, Deserialize)]
struct Row {
    name: String,
    count: u64,
    share: f64,
    note: String,
}

fn new_row(name: &str, count: u64, share: f64, note: &str) -> Row {
    Row {
        name: name.to_owned(),
        count,
        share,
        note: note.to_owned(),
    }
}

/// Returns the good rows with their lines, and the errors of the others.
fn read(bytes: &[u8]) -> (Vec<(u64, Row)>, Vec<String>) {
    let mut rows = Vec::new();
    let mut errors = Vec::new();
    let mut file = match open(bytes, COLUMNS, &["note"]) {
        Ok(file) => file,
        Err(Failure::Line(line, cause)) => return (rows, vec![format!("{line}: {cause}")]),
        Err(Failure::Io(error)) => panic!("{error}"),
    };
    while let Some((line, row)) = file.next_row().expect("memory is read") {
        match row.map_err(CsvError::from).and_then(|row| row.read()) {
            Ok(row) => rows.push((line, row)),
            Err(cause) => errors.push(format!("{line}: {cause}")),
        }
    }
    (rows, errors)
}

/// Returns the rows of a file without errors.
fn rows(bytes: impl AsRef<[u8]>) -> Vec<(u64, Row)> {
    let (rows, errors) = read(bytes.as_ref());
    assert_eq!(errors, [""; 0]);
    rows
}

fn first_row(bytes: impl AsRef<[u8]>) -> Row {
    let (_, row) = rows(bytes).remove(0);
    row
}

/// Returns the error of the only bad row.
fn only_error(text: &str) -> String {
    let (rows, errors) = read(text.as_bytes());
    assert_eq!(errors.len(), 1, "{rows:?} {errors:?}");
    errors.concat()
}

fn sample() -> Vec<(u64, Row)> {
    vec![
        (2, new_row("ada", 120, 0.5, "")),
        (3, new_row("bob", 7, 12.25, "a, b")),
    ]
}

fn utf16(text: &str, bytes: impl Fn(u16) -> [u8; 2]) -> Vec<u8> {
    let marked = format!("\u{feff}{text}");
    marked.encode_utf16().flat_map(bytes).collect()
}

#[test]
fn the_byte_order_mark_determines_the_encoding() {
    assert_eq!(rows(SAMPLE), sample());
    assert_eq!(rows(format!("\u{feff}{SAMPLE}")), sample());
    let text = SAMPLE.replace("ada", "Zoë 🦀");
    for bytes in [
        utf16(&text, u16::to_le_bytes),
        utf16(&text, u16::to_be_bytes),
    ] {
        assert_eq!(first_row(bytes).name, "Zoë 🦀");
    }
    let unmarked: Vec<u8> = SAMPLE.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let (_, errors) = read(&unmarked);
    let message = errors.concat();
    assert!(message.starts_with("1: it has NUL bytes"), "{message}");
}

#[test]
fn a_row_that_is_not_utf8_is_an_error_and_the_others_are_read() {
    for (row, next_line) in [
        (&b"Zo\xeb,1,1,\n"[..], 3),
        (b"a,1,1,\"two\nlines \x80\"\n", 4),
        // The end of one field and the start of the next would be a letter in UTF-8.
        (b"a,1,\xc3,\xa9\n", 3),
    ] {
        let text = [b"name,count,share,note\n", row, "Zoë,1,1,\n".as_bytes()].concat();
        let (rows, errors) = read(&text);
        assert_eq!(rows, [(next_line, new_row("Zoë", 1, 1.0, ""))]);
        assert_eq!(errors, [format!("2: {}", Cause::NotUtf8)]);
    }
}

#[test]
fn a_header_that_is_not_utf8_is_an_error() {
    for (title, line) in [("", 1), ("Count\n", 2)] {
        let text = [title.as_bytes(), b"name,count,share,\xb5s\nada,1,1,\n"].concat();
        let error = format!("{line}: {}", Cause::NotUtf8);
        assert_eq!(read(&text), (vec![], vec![error]));
    }
}

#[test]
fn a_file_that_ends_within_a_character_is_half_written() {
    let (_, errors) = read(b"name,count,share,note\nada,1,1,cut \xc3");
    assert_eq!(errors, [format!("2: {}", Cause::HalfWritten)]);
}

#[test]
fn a_number_in_a_column_of_text_does_not_set_the_decimal_mark() {
    let text = "name,count,share,note\na,1,1.250,how much\nb,1,2,\"1,5\"\na,1,3,thanks\n";
    assert_eq!(first_row(text), new_row("a", 1, 1.25, "how much"));
}

#[test]
fn all_line_breaks_are_accepted() {
    let quoted = "name,count,share,note\nada,1,1,\"two\nlines\"\n\nbob,x,1,\n";
    for end in ["\n", "\r\n", "\r"] {
        assert_eq!(rows(SAMPLE.replace('\n', end)), sample());
        let (rows, errors) = read(quoted.replace('\n', end).as_bytes());
        let note = format!("two{end}lines");
        assert_eq!(rows, [(2, new_row("ada", 1, 1.0, &note))]);
        assert_eq!(errors, ["5: column count: \"x\" is not a number"]);
    }
}

#[test]
fn separators_and_decimal_marks_are_found() {
    let german = "name;count;share;note\nada;120;0,5;\nbob;7;12,25;a, b\n";
    assert_eq!(rows(german), sample());
    assert_eq!(rows(german.replace(';', "\t")), sample());
    assert_eq!(
        rows(german.replace("0,5", "0.5").replace("12,25", "12.25")),
        sample()
    );
    // The separator does not show what `1,234` means, but another number does.
    let message = only_error("name;count;share\nada;1;1,234\n");
    assert!(
        message.starts_with("2: column share: \"1,234\" is ambiguous"),
        "{message}"
    );
    let message = only_error("name\tcount\tshare\nada\t1\t1.234\n");
    assert!(message.contains("\"1.234\" is ambiguous"), "{message}");
    for (text, share) in [
        ("name;count;share\nada;1;1,234\nbob;1;0,5\n", 1.234),
        ("name;count;share\nada;1;1.234\nbob;1;0.5\n", 1.234),
        ("name;count;share\nada;1;1.234\nbob;1;0,5\n", 1234.0),
        ("name,count,share\nada,1,1.234\n", 1.234),
        ("name,count,share\nada,1,\"1,234\"\n", 1234.0),
    ] {
        assert_eq!(
            first_row(text).share.to_bits(),
            f64::to_bits(share),
            "{text}"
        );
    }
}

#[test]
fn columns_are_found_by_name_in_any_order() {
    assert_eq!(
        rows(SAMPLE.replace("name,count,share", "Name, COUNT ,\" Share\"")),
        sample()
    );
    let text = "extra,share,count,name,\nx,0.5,120,ada,\ny,12.25,7,bob\n";
    let found = [
        (2, new_row("ada", 120, 0.5, "")),
        (3, new_row("bob", 7, 12.25, "")),
    ];
    assert_eq!(rows(text), found);

    let typed = "Name, Count, Share, Note\nada, 120, 0.5, some text\n";
    assert_eq!(rows(typed), [(2, new_row("ada", 120, 0.5, "some text"))]);

    let titled = format!("Our day,,,\nmade on Monday,,,\n\n{SAMPLE}");
    let expected: Vec<(u64, Row)> = sample()
        .into_iter()
        .map(|(at, row)| (at + 3, row))
        .collect();
    assert_eq!(rows(titled), expected);
    assert_eq!(
        rows(format!("sep=;\n{}", "name;count;share\nada;1;0,5\n")).len(),
        1
    );

    for (text, message) in [
        ("", "1: it is empty"),
        ("\n\n", "1: it is empty"),
        (
            "a,b\n1,2\n",
            "1: there is no column name: the first line must name the columns name, count, share, note",
        ),
        ("title\nname,count\n", "2: there is no column share"),
        ("name,count,share,Name\n", "1: there are two columns name"),
        (
            "name,count,share",
            "1: the last line is half-written, or lacks the line break at its end",
        ),
    ] {
        assert_eq!(only_error(text), message);
    }
}

#[test]
fn empty_rows_and_columns_of_a_spreadsheet_are_ignored() {
    let text = format!("{SAMPLE},,,\n , ,,\n\n,,,,,\n");
    assert_eq!(rows(text), sample());
    // Some programs leave out the last separators of some lines.
    let wide = "name,count,share,note,,\nada,120,0.5,,,\nbob,7,12.25,\"a, b\"\n";
    assert_eq!(rows(wide), sample());
    for (row, found) in [("ada,120,0.5,,x", 5), ("ada,120,0.5", 3)] {
        let message = format!("2: it has {found} fields, but the header has 4");
        assert_eq!(
            only_error(&format!("name,count,share,note\n{row}\n")),
            message
        );
    }
}

#[test]
fn quotation_marks_that_are_not_doubled_are_refused() {
    // MySQL writes `\"`. The mark would end the field, and the next fields would become a part of
    // it.
    let mysql = "name,count,share,note\n\"Jo\\\"\",1,1,a\nada,2,1,a\n\"Al\\\"\",3,1,a\n";
    let (rows, errors) = read(mysql.as_bytes());
    assert_eq!(rows, [(3, new_row("ada", 2, 1.0, "a"))]);
    assert_eq!(errors.len(), 2, "{errors:?}");
    assert!(
        errors[0].starts_with("2: stray quote inside a field"),
        "{errors:?}"
    );
    assert!(
        errors[1].starts_with("4: a quote is not closed"),
        "{errors:?}"
    );

    for (bad, message) in [
        ("a\"b\",1,1,", "inside a field"),
        (" \"ada\",1,1,", "inside a field"),
        ("\"ada\" b,1,1,", "inside a field"),
        ("\"ada\" \"b\",1,1,", "inside a field"),
        ("\"ada,1,1,", "is not closed"),
    ] {
        let (rows, errors) =
            read(format!("name,count,share,note\n{bad}\nbob,7,12.25,\n").as_bytes());
        assert_eq!(rows, [(3, new_row("bob", 7, 12.25, ""))], "{bad}");
        assert!(errors.concat().contains(message), "{errors:?}");
    }
}

#[test]
fn spaces_after_a_closing_quote_are_not_part_of_the_field() {
    let typed = "\"name\" |count|share|\"note\" \n\
                 \"ada\"  |\"120\" |0.5|\"\" \r\n\
                 \"böb \" |7|12.25|\"a, \"\"b\"\" \nc\"   \n\
                 eve|1|1.5|\"last\" ";
    let expected = [
        (2, new_row("ada", 120, 0.5, "")),
        (3, new_row("böb ", 7, 12.25, "a, \"b\" \nc")),
        (5, new_row("eve", 1, 1.5, "last")),
    ];
    for separator in [",", ";", "\t", "\t,"] {
        let text = typed.replace(" |", &format!(" {separator}"));
        let text = text.replace('|', &separator[separator.len() - 1..]);
        assert_eq!(rows(text), expected, "{separator:?}");
    }
}

#[test]
fn a_last_line_without_a_line_break_is_read_if_it_has_all_fields() {
    let half_written = "2: the last line is half-written, or lacks the line break at its end";
    let whole = "name,count,share,note\nada,120,0.5,";
    for cut in 23..whole.len() {
        assert_eq!(
            only_error(&whole[..cut]),
            half_written,
            "{}",
            &whole[22..cut]
        );
    }
    assert_eq!(rows(SAMPLE.trim_end()), sample());
    assert_eq!(
        only_error("name,count,share,note\nada,120,0.5,\"some "),
        half_written
    );
    assert_eq!(only_error("name,count,share\nada,120,4e-"), half_written);
    for text in [
        "note,name,share,count,\nx,ada,0.5,120,",
        "name,count,share,more\nada,120,0.5,mo",
    ] {
        assert_eq!(first_row(text).count, 120);
    }
}

#[test]
fn numbers_of_programs_and_spreadsheets_are_read() {
    let share = |text: &str| {
        let (rows, errors) =
            read(format!("name,share,count\nx,0.5,1\na,\"{text}\",1\n").as_bytes());
        rows.get(1)
            .map(|(_, row)| row.share)
            .ok_or_else(|| errors.concat())
    };
    for (text, number) in [
        ("4e-05", 0.00004),
        ("9.989738464355469e-05", 9.989738464355469e-05),
        ("2.7765440940856934", 2.776_544_094_085_693_4),
        (" 12.5 ", 12.5),
        ("1,234.5", 1_234.5),
        ("1.234,5", 1_234.5),
        ("0,87", 0.87),
        ("12,345,678", 12_345_678.0),
        ("30\u{a0}466,5", 30_466.5),
        ("-3", -3.0),
    ] {
        assert_eq!(share(text), Ok(number), "{text}");
    }
    for text in [
        "",
        "x",
        "12 ms",
        "1,23,456",
        "1.2.3",
        "1,234,56",
        "24.11.2026",
        "12 34",
    ] {
        assert!(share(text).is_err(), "{text}: {:?}", share(text));
    }

    let count = |text: &str| {
        let (rows, errors) = read(format!("name,share,count\na,1,\"{text}\"\n").as_bytes());
        rows.first()
            .map(|(_, row)| row.count)
            .ok_or_else(|| errors.concat())
    };
    for (text, number) in [
        ("78,781", 78_781),
        ("120.0", 120),
        ("120.000", 120),
        ("120,0", 120),
        ("1e+05", 100_000),
        ("121\u{202f}864", 121_864),
        (" 7 ", 7),
        ("18446744073709551615", u64::MAX),
        ("18446744073709551615.0", u64::MAX),
    ] {
        assert_eq!(count(text), Ok(number), "{text}");
    }
    for (text, message) in [
        ("", "it is empty"),
        ("120.5", "is not a whole number"),
        ("-1", "is not a whole number"),
        ("NaN", "is not a whole number"),
        ("18446744073709551616", "is too large"),
        ("1.23457E+15", "may be rounded"),
        ("78,78", "is not a whole number"),
        ("many", "is not a number"),
    ] {
        let found = count(text).expect_err(text);
        assert!(
            found.starts_with("2: column count: ") && found.contains(message),
            "{text}: {found}"
        );
    }
}

#[test]
fn a_line_that_is_too_long_does_not_affect_the_others() {
    let long = "x".repeat(split::MAX_RECORD_BYTES);
    for bad in [
        format!("{long},1,1,"),
        format!("\"{long},1,1,"),
        ",".repeat(20_000),
    ] {
        let (rows, errors) =
            read(format!("name,count,share,note\n{bad}\nbob,7,12.25,\n").as_bytes());
        assert_eq!(rows, [(3, new_row("bob", 7, 12.25, ""))]);
        assert_eq!(errors.len(), 1);
        assert!(
            errors[0].starts_with("2: ") && errors[0].len() < 200,
            "{errors:?}"
        );
    }
}

#[test]
fn formula_errors_are_refused_but_similar_texts_are_not() {
    let file = |note: &str| format!("name,count,share,note\nada,1,1,{note}\n");
    let errors = "#REF! #DIV/0! #NAME? #N/A #WERT! #NV #¡VALOR! #¿NOMBRE? #N/D #N/D! #ДЕЛ/0! #Н/Д #ΔΙΑΙΡ./0! \
                  #DĚLENÍ_NULOU! #HIÁNYZIK #AD?";
    for error in errors.split(' ') {
        let expected = format!("2: column note: {error:?} is a spreadsheet formula error");
        assert_eq!(only_error(&file(error)), expected);
    }
    for text in "#1 again!,#!,#?,#A!,#10!,#why?,#GO TEAM!,#RUST,#1/2,#a/b,REF!".split(',') {
        assert_eq!(rows(file(text)), [(2, new_row("ada", 1, 1.0, text))]);
    }
}

/// Generates texts with many characters that are special in CSV files.
fn texts() -> impl Strategy<Value = String> {
    let special = prop::sample::select(vec![
        "\"", ",", ";", "\t", "\n", "\r", "\r\n", " ", "\u{feff}", "0.5", "1,234", "é", "\\",
    ]);
    let piece = prop_oneof![
        special.prop_map(str::to_owned),
        any::<char>().prop_map(String::from)
    ];
    let texts = prop::collection::vec(piece, 0..6).prop_map(|pieces| pieces.concat());
    texts.prop_filter("a text such as #REF! is refused", |text| {
        !is_formula_error(text)
    })
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_text_is_read_as_it_was_written(
        texts in prop::collection::vec((texts(), texts()), 1..20),
        separator in prop::sample::select(vec![b',', b';', b'\t']),
        in_utf16 in any::<bool>(),
    ) {
        let mut writer = csv::WriterBuilder::new().delimiter(separator).from_writer(Vec::new());
        writer.write_record(COLUMNS).expect("writing to memory succeeds");
        for (name, note) in &texts {
            writer.write_record([name, "7", "0.5", note]).expect("writing to memory succeeds");
        }
        let mut bytes = writer.into_inner().expect("writing to memory succeeds");
        if in_utf16 {
            bytes = utf16(&String::from_utf8(bytes).expect("it is text"), u16::to_le_bytes);
        }
        let found: Vec<Row> = rows(bytes).into_iter().map(|(_, row)| row).collect();
        let expected: Vec<Row> = texts.iter().map(|(name, note)| new_row(name, 7, 0.5, note)).collect();
        prop_assert_eq!(found, expected);
    }

    #[test]
    fn corrupted_files_cause_no_panic(
        changes in prop::collection::vec((any::<usize>(), any::<u8>()), 0..12),
        cut in any::<usize>(),
    ) {
        let mut bytes = SAMPLE.repeat(3).into_bytes();
        for (at, byte) in changes {
            let at = at % bytes.len();
            bytes[at] = byte;
        }
        bytes.truncate(cut % (bytes.len() + 1));
        read(&bytes);
    }
}
