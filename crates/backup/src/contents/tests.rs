use super::*;

const END: &str = "select 'stateful-guardian: end of dump';\n";
const COMPLETE: &str = "-- PostgreSQL database dump complete\n";
/// It lists the databases `shop` and `blog`.
const LIST: &str =
    "-- stateful-guardian dump 1 postgresql 4f\n-- 4f database 73686f70 encoding 'UTF8'\n-- 4f database 626c6f67 x\n";
const SHOP: &str = "-- 4f begin 73686f70\nCREATE TABLE \"public\".\"orders\" (\nCREATE UNLOGGED TABLE \"public\".\"Cache\" (\n";
const BLOG: &str = "-- 4f begin 626c6f67\n";

/// The result must not depend on how the dump is split.
fn scanned(dump: impl AsRef<[u8]>) -> Option<Contents> {
    let [whole, others @ ..] = [usize::MAX, 1, 7].map(|size| {
        let mut scanner = Scanner::default();
        dump.as_ref().chunks(size).for_each(|piece| scanner.take(piece));
        scanner.finish()
    });
    assert!(others.iter().all(|other| *other == whole));
    whole
}

fn inventory(lines: &str) -> Inventory {
    Inventory::parse(&lines.replace('|', "\t"))
}

fn lacks(name: &str) -> Result<(), Defect> {
    Err(Defect::Lacks(vec![name.to_owned()]))
}

#[test]
fn a_dump_of_postgres_needs_each_database_that_it_lists() {
    let rows = [
        (vec![LIST, SHOP, COMPLETE, BLOG, COMPLETE, END], None, Ok(())),
        (vec![LIST, END], None, Err(Defect::Empty)),
        (vec![LIST, END], Some("shop"), Err(Defect::Empty)),
        (vec![LIST, SHOP, COMPLETE, END], None, lacks("blog")),
        (vec![LIST, SHOP, COMPLETE, END], Some("shop"), Ok(())),
        (vec![LIST, SHOP, BLOG, COMPLETE, END], None, lacks("shop")),
        (vec![LIST, SHOP, COMPLETE, BLOG, END], None, lacks("blog")),
        (vec![LIST, SHOP, COMPLETE, BLOG, COMPLETE], None, Err(Defect::Truncated)),
        // In an image without `od`, a released script prints an empty key.
        (vec!["-- stateful-guardian dump 1 postgresql \n--  begin 73686f70\n", COMPLETE, END], None, Err(Defect::Empty)),
    ];
    for (parts, only, expected) in rows {
        assert_eq!(scanned(parts.concat()).unwrap().require_whole(&Inventory::default(), only), expected, "{parts:?}");
    }
}

#[test]
fn a_missing_database_of_the_inventory_is_a_defect_and_a_missing_table_a_warning() {
    let long_row = format!("{}CREATE TABLE public.items (\n", "x".repeat(LINE_START));
    let contents = scanned([LIST, SHOP, &long_row, COMPLETE, BLOG, COMPLETE, END].concat()).unwrap();
    assert_eq!(contents.require_whole(&inventory("database|shop\ndatabase|wiki"), None), lacks("wiki"));
    let dumped = inventory("object|shop|table|public.orders\nobject|shop|table|public.\"Cache\"\nobject|shop|view|public.v");
    assert_eq!(contents.warning_about_tables(&dumped), None);
    let warning = contents.warning_about_tables(&inventory("object|shop|table|public.items\nobject|blog|table|public.orders"));
    assert!(warning.unwrap().ends_with(": public.orders in blog, public.items in shop."));
}

#[test]
fn rows_and_stored_programs_are_not_taken_for_databases() {
    let of_pg_dumpall = format!(
        "{HEADER} postgresql\n-- Database \"a`b\" dump\n-- Database \"blog\" dump\nCREATE TABLE orders (\n{COMPLETE}{END}"
    );
    let of_mysqldump = format!(
        "{HEADER} mariadb\nCREATE DATABASE /*!32312 IF NOT EXISTS*/ `a``b` COMMENT '`';\n\
         DELIMITER ;;\nCREATE DATABASE `blog`;\nDELIMITER ;\nCREATE TABLE `orders` (\n{END}"
    );
    let server = inventory("database|a`b\ndatabase|blog\nobject|a`b|table|orders");
    for dump in [of_pg_dumpall, of_mysqldump] {
        let contents = scanned(&dump).unwrap();
        assert_eq!(contents.require_whole(&server, None), lacks("blog"), "{dump}");
        assert_eq!(contents.warning_about_tables(&server), None, "{dump}");
    }
}

#[test]
fn an_archive_of_mongodb_has_the_collections_of_its_list() {
    let start = b"-- stateful-guardian dump 1 mongodb oplog\n\x6d\xe2\x99\x81\x05\0\0\0\0".as_slice();
    let orders = b"\x29\0\0\0\x02db\0\x05\0\0\0shop\0\x02collection\0\x07\0\0\0orders\0\0";
    let contents = scanned([start, orders, b"\xff\xff\xff\xffdocuments"].concat()).unwrap();
    let server = inventory("database|shop\ndatabase|blog\nobject|shop|collection|orders");
    assert_eq!(contents.require_whole(&server, None), lacks("blog"));
    assert_eq!(contents.warning_about_tables(&server), None);
    assert_eq!(scanned([start, orders].concat()).unwrap().require_whole(&server, None), Err(Defect::Truncated));
    assert_eq!(scanned([start, b"\x05\0\0\0\0"].concat()), None);
}

#[test]
fn nothing_is_known_about_other_formats() {
    for dump in ["", "REDIS0011", "-- stateful-guardian dump 1 etcd\n", "-- stateful-guardian dump 12 mysql\n"] {
        assert_eq!(scanned(dump), None, "{dump}");
    }
}
