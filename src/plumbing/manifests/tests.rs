//! Files as people save them.

use guardian_objects::yaml;
use serde_json::json;

use super::*;

/// What kubectl reads: written down by `tests/kubectl`.
const SCALARS: &str = include_str!("../../../tests/kubectl/scalars.tsv");
const FILES: &str = include_str!("../../../tests/kubectl/files.jsonl");

fn read(name: &str, file: &[u8]) -> Result<Vec<Document>, ManifestError> {
    documents(name, file, &mut Budget::default())
}

fn values(file: &[u8]) -> Result<Vec<Value>, ManifestError> {
    Ok(read("f", file)?.into_iter().map(|document| document.value.into_json()).collect())
}

fn of_text(text: &str) -> Vec<Document> {
    read("f", text.as_bytes()).expect("is YAML")
}

#[test]
fn a_wrong_type_is_refused_with_its_place() {
    let set = "kind: Namespace\n---\napiVersion: apps/v1\nkind: StatefulSet\nmetadata: {name: db}\nspec:\n  replicas: \"1\"\n";
    let file = tempfile::NamedTempFile::new().expect("a file");
    let read = |text: &str| fs::write(&file, text).map(|()| super::read(&[file.path().to_owned()])).expect("written");
    let said = read(set).expect_err("a string").to_string();
    assert!(said.contains(":7:13: StatefulSet db: spec.replicas is a string"), "{said}");
    assert_eq!(read(&set.replace('"', "")).expect("a number").len(), 2);
}

fn saved(text: &str, encoding: &str) -> Vec<u8> {
    let marked = || std::iter::once(0xfeff).chain(text.encode_utf16());
    match encoding {
        "UTF-16LE" => marked().flat_map(u16::to_le_bytes).collect(),
        "UTF-16BE" => marked().flat_map(u16::to_be_bytes).collect(),
        "ISO-8859-1" => text.chars().map(|c| u8::try_from(c).expect("a Latin letter")).collect(),
        _ => text.as_bytes().to_owned(),
    }
}

#[test]
fn every_scalar_has_the_value_that_kubectl_reads_or_is_refused() {
    let mut refused = Vec::new();
    for line in SCALARS.lines() {
        let [written, value, key] = line.split('\t').collect::<Vec<_>>()[..] else { panic!("{line}: not three columns") };
        for (text, field, expected) in
            [(format!("value: {written}\n"), "value", value), (format!("key:\n  {written}: 1\n"), "key", key)]
        {
            match (values(text.as_bytes()), serde_json::from_str::<Value>(expected)) {
                // Go writes floats without an exponent up to 1e21.
                (Ok(read), Ok(expected)) if expected.is_u64() && !expected.is_i64() => {
                    assert_eq!(read[0][field].as_f64(), expected.as_f64(), "{text}");
                }
                (Ok(read), Ok(expected)) => assert_eq!(read[0][field], expected, "{text}"),
                (Err(_), Ok(_)) => refused.push(text),
                (_, Err(_)) => assert_eq!(expected, "refused", "{text}"),
            }
        }
    }
    let infinite = |text: &String| text.contains(".inf") || text.contains(".nan");
    refused.retain(|text| !infinite(&text.to_lowercase()) && !text.contains("!!binary"));
    assert_eq!(refused, [""; 0], "kubectl reads it, and it is not ambiguous");
}

#[test]
fn every_file_has_the_objects_that_kubectl_reads_or_is_refused() {
    let mut refused = Vec::new();
    for line in FILES.lines() {
        let line: Value = serde_json::from_str(line).expect("JSON");
        let text = |field: &str| line[field].as_str().unwrap_or_default();
        match (values(&saved(text("file"), text("encoding"))), line["read"].as_array()) {
            (Ok(read), Some(expected)) => assert_eq!(read, *expected, "{}", text("form")),
            (Err(_), Some(_)) => refused.push(text("form").to_owned()),
            (_, None) => {}
        }
    }
    let silent = ["a value in an old encoding", "a document after an end marker alone", "a key that appears twice"];
    refused.retain(|form| !silent.contains(&&**form));
    assert_eq!(refused, [""; 0], "kubectl reads it, and replaces nothing without a word");
}

#[test]
fn what_is_written_is_read_as_the_same_values() {
    let texts = SCALARS.lines().filter_map(|line| line.split('\t').next());
    let blocks =
        ["", " a", "a ", "a\n", "a\n\n\n", "\n a\n", "a\r\nb", "\ta: b\n\tc", "#!/bin/sh\nexit 0\n", "a\u{2028}b\u{85}c\u{7f}"];
    let long = "word ".repeat(40);
    for text in texts.chain(blocks).chain([&*long, long.trim_end()]) {
        let value = json!({"kind": "A", "map": {text: text}, "list": [text, [text]], "last": text});
        let written = yaml::text(&value).expect("can be written");
        assert_eq!(values(written.as_bytes()).expect("can be read"), [value], "{written}");
    }
    let tab = yaml::text(&json!(["\n\ta\n"])).expect("can be written");
    assert_eq!(tab, "- \"\\n\\ta\\n\"\n", "kubectl refuses a block that begins with a tab");
}

#[test]
fn documents_keep_their_text_with_comments_and_blank_lines() {
    let read = of_text("# a file\n---\na: 1 # one\n---\n\n---\nb: |+\n  on\n\n\n---\n{\"c\": 3}\n");
    let texts: Vec<_> = read.iter().map(Document::text).collect();
    assert_eq!(texts, [Some("a: 1 # one\n"), Some("b: |+\n  on\n\n\n"), None], "JSON has no comments");
}

#[test]
fn positions_count_from_the_beginning_of_the_file() {
    let documents = of_text("%YAML 1.2\n---\na: 1\n---\t# two\nb: 2\n...\n--- {c: 3}\n---\n{\"d\": 4}\n{\n \"e\": 5}\n");
    let lines: Vec<_> =
        ["a", "b", "c", "d", "e"].iter().zip(&documents).map(|(key, d)| d.place(&[(*key).to_owned()]).0).collect();
    assert_eq!(lines, [3, 5, 7, 9, 11]);
    let error = read("f.yaml", b"a: 1\n---\nb: [1,\nc: 2\n").expect_err("is not YAML");
    assert_eq!(error.to_string(), "f.yaml:3:4: unclosed bracket '['");
}

#[test]
fn errors_say_what_to_do_with_the_file() {
    let bomb = format!("a: &a [{}]\nb: &b [{}]\nc: [{}]\n", "1,".repeat(999), "*a,".repeat(300), "*b,".repeat(300));
    let cases: [(&[u8], &str); _] = [
        (b"kind: A\nkind: B\n", "f:2:1: the key kind appears twice: remove one, or write --- between two documents"),
        (b"a: 1\n...\nb: 2\n", "f:3:1: kubectl reads nothing from here on: write --- in a line of its own before it"),
        (b"a: *b\n", "f:1:4: there is no anchor with this name before it"),
        (b"a: &a [*a]\n", "f:1:8: this alias stands in the value that it refers to"),
        (bomb.as_bytes(), "f:3:5: there are too many aliases"),
        (b"a:\n\tb: 1\n", "f:2:2: indent with spaces, not with tabs"),
        (b"~: 1\n", "f:1:1: this key is empty: write \"\" if you mean an empty text"),
        (b"a: .nan\n", "f:1:4: there is no such number in JSON: write it in quotes"),
        (b"# \xf6\na: 1\nb: |\n  gr\xf6\xdfer\n", "f:4:5: this is not UTF-8: save the file in this encoding"),
    ];
    for (text, expected) in cases {
        assert_eq!(read("f", text).expect_err("is refused").to_string(), expected);
    }
    let deep = read("f", "- ".repeat(1000).as_bytes()).expect_err("is refused").to_string();
    assert!(deep.ends_with("this is nested too deeply"), "{deep}");
}

#[test]
fn the_items_of_lists_are_objects_at_their_own_lines_however_many_there_are() {
    let item = "- {metadata: {name: a}, spec: {replicas: 1, template: {spec: {containers: [{name: b, image: c}]}}}}\n";
    let read = of_text(&format!("kind: StatefulSetList\napiVersion: apps/v1\nitems:\n{}", item.repeat(12_000)));
    let last = read.last().expect("an item");
    assert_eq!((read.len(), last.place(&["spec".to_owned()]).0), (12_000, 12_003));
    assert_eq!((last.value.kind(), last.value.api_version()), ("StatefulSet", "apps/v1"));
}

#[test]
fn a_merge_key_may_have_its_tag() {
    let read = values(b"base: &base {a: 1}\nown: {!!merge <<: *base, b: 2}\n").expect("is YAML");
    assert_eq!(read, [json!({"base": {"a": 1}, "own": {"a": 1, "b": 2}})]);
}

#[test]
fn objects_are_found_in_an_array_and_in_a_list_within_a_list() {
    for text in [r#"[{"kind": "A"}, {"kind": "B"}]"#, "kind: List\nitems:\n- kind: A\n- {kind: List, items: [{kind: B}]}\n"] {
        assert_eq!(values(text.as_bytes()).expect("is YAML"), [json!({"kind": "A"}), json!({"kind": "B"})], "{text}");
    }
    assert_eq!(values(b"- {op: remove, path: /a}\n").expect("is YAML").len(), 1);
}
