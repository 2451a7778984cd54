//! What a database contains, as the task `inventory` prints it. Each line has fields that are separated by tabs:
//!
//! | first field | further fields |
//! |---|---|
//! | `identity`, `version` | a text |
//! | `database` | its name, and estimates of its bytes and rows |
//! | `object` | its database, kind and name |
//! | `property` | a name, such as `setting work_mem`, and its value. Only a migration [asks](PROPERTIES_VARIABLE) for these lines. |
//! | `digests` | none. It says that the task has printed the digests for which a migration [asks](DIGESTS_VARIABLE). |
//! | `digest` | the name of a table or a sequence, and a text that changes with its content |
//! | `warning` | a sentence of the dump. The guardian adds these lines. |
//!
//! A [`Survey`] has the further lines that only a migration reads. Other lines are ignored, so that later versions can add some.

mod shortfall;
mod survey;

use guardian_objects::quantity::in_units;
use std::collections::BTreeMap;
use std::fmt::{self, Display, Formatter};

use guardian_objects::quantity::counted;
pub use shortfall::Shortfall;
pub use survey::Survey;

use super::stored::tag_value;

/// The variable that asks the task for properties, too. They are not stored.
pub const PROPERTIES_VARIABLE: &str = "GUARDIAN_PROPERTIES";
/// The variable that asks the task to read all data, and to print digests of it. They are not stored.
pub const DIGESTS_VARIABLE: &str = "GUARDIAN_DIGESTS";
/// How many objects a message names.
const NAMED: usize = 10;

/// The content of a database, or of its backup.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Inventory {
    /// The identity of the data, if the database has one.
    pub identity: Option<String>,
    /// The version of the server.
    pub version: Option<String>,
    /// The databases by name. An empty name stands for the whole server, and is never compared.
    pub databases: BTreeMap<String, Estimate>,
    /// How many objects there are of each description.
    objects: BTreeMap<Object, usize>,
    /// The values that another version or chart may change, such as settings and the attributes of accounts.
    pub properties: BTreeMap<String, String>,
    /// The digest of each table and sequence, if the task has computed them.
    pub digests: Option<BTreeMap<String, String>>,
    /// What the dump could not carry.
    pub warnings: Vec<String>,
    /// What a migration has to know of the server. It is not stored.
    pub survey: Survey,
}

/// The size of a database according to its catalogue.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Estimate {
    /// The bytes of the user's data.
    pub bytes: Option<u64>,
    /// Its rows, documents or keys.
    pub rows: Option<u64>,
}

#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Object {
    database: String,
    kind: String,
    name: String,
}

impl Display for Object {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        let Self { database, kind, name } = self;
        if database.is_empty() { write!(f, "{kind} {name}") } else { write!(f, "{kind} {name} in {database}") }
    }
}

impl Inventory {
    /// Reads the output of the task, or a stored inventory.
    #[must_use]
    pub fn parse(text: &str) -> Self {
        let mut inventory = Self::default();
        for line in text.lines() {
            match line.split('\t').collect::<Vec<_>>().as_slice() {
                ["identity", identity] if !identity.is_empty() => inventory.identity = Some(tag_value(identity)),
                ["version", version] => inventory.version = Some((*version).to_owned()),
                ["warning", warning] => inventory.warnings.push((*warning).to_owned()),
                ["property", name, value] => drop(inventory.properties.insert((*name).to_owned(), (*value).to_owned())),
                ["digests"] => drop(inventory.digests.get_or_insert_default()),
                ["digest", name, digest] => {
                    inventory.digests.get_or_insert_default().insert((*name).to_owned(), (*digest).to_owned());
                }
                ["database", name, numbers @ ..] => {
                    let number = |at: usize| numbers.get(at)?.parse().ok();
                    inventory.databases.insert((*name).to_owned(), Estimate { bytes: number(0), rows: number(1) });
                }
                ["object", database, kind, name @ ..] => {
                    let object = Object { database: (*database).to_owned(), kind: (*kind).to_owned(), name: name.join(" ") };
                    *inventory.objects.entry(object).or_default() += 1;
                }
                fields => inventory.survey.read(fields),
            }
        }
        inventory
    }

    /// The digest of a table or a sequence.
    #[must_use]
    pub fn digest(&self, name: &str) -> Option<&String> {
        self.digests.as_ref()?.get(name)
    }

    /// Whether it lists anything that a copy can be compared with.
    #[must_use]
    pub fn is_comparable(&self) -> bool {
        self.names().next().is_some() || !self.objects.is_empty()
    }

    /// Whether it counts any row, document or key.
    #[must_use]
    pub fn has_rows(&self) -> bool {
        self.databases.values().any(|estimate| estimate.rows.is_some_and(|rows| rows > 0))
    }

    /// What a replica lacks of this inventory of its primary, as the end of a sentence about that replica.
    #[must_use]
    pub fn lack_of_replica(&self, replica: &Self) -> Option<String> {
        let lacking = self.shortfall_of(replica).data;
        if !lacking.is_empty() {
            return Some(format!("lacks {}", some_of(lacking)));
        }
        // Without tables, as in Redis, only the number of keys tells. Estimates of rows differ between the members.
        (!self.is_comparable() && self.has_rows() && !replica.has_rows()).then(|| "is empty".to_owned())
    }

    /// Keeps what `later` has too. What was created or dropped between two inventories may or may not be in the dump between them.
    #[must_use]
    pub fn common(mut self, later: &Self) -> Self {
        self.databases.retain(|name, _| later.databases.contains_key(name));
        self.objects.retain(|object, count| {
            *count = later.count(object).min(*count);
            *count > 0
        });
        self
    }

    /// Keeps only the warnings.
    #[must_use]
    pub fn only_warnings(self) -> Self {
        Self { warnings: self.warnings, ..Self::default() }
    }

    /// Keeps one database.
    #[must_use]
    pub fn only(mut self, database: &str) -> Self {
        self.databases.retain(|name, _| name == database);
        self.objects.retain(|object, _| object.database == database);
        self
    }

    /// Fails if the inventory shows that there is no such database.
    ///
    /// # Errors
    /// With the names of the databases that there are.
    pub fn require(&self, database: &str) -> Result<(), String> {
        if self.names().next().is_none() || self.names().any(|name| name == database) {
            return Ok(());
        }
        Err(format!("the backup has no database {database}; it has {}", some_of(self.names().cloned().collect())))
    }

    /// Compares a restored copy with this inventory, by names and numbers of objects. Returns a sentence about what was compared.
    ///
    /// # Errors
    /// With what the copy lacks.
    pub fn compare(&self, copy: &Self) -> Result<String, String> {
        let missing = self.missing_in(copy);
        if !missing.is_empty() {
            return Err(format!(
                "the restored database lacks {} of the backup: {}",
                counted(missing.len(), "object"),
                some_of(missing)
            ));
        }
        let (databases, objects) =
            (counted(self.names().count(), "database"), counted(self.objects.values().sum::<usize>(), "object"));
        Ok(format!("nothing is missing of the inventory's {databases} and {objects}"))
    }

    /// Describes each database and object that the other inventory lacks.
    pub(crate) fn missing_in(&self, other: &Self) -> Vec<String> {
        let databases = self.databases_missing_in(other).into_iter().map(|name| format!("database {name}"));
        databases.chain(self.objects_missing_in(other).iter().map(Object::to_string)).collect()
    }

    /// The names of the databases that the other inventory lacks.
    #[must_use]
    pub fn databases_missing_in(&self, other: &Self) -> Vec<String> {
        self.names().filter(|name| !other.databases.contains_key(*name)).cloned().collect()
    }

    fn objects_missing_in(&self, other: &Self) -> Vec<Object> {
        let present = other.unquoted_objects();
        let missing = self.unquoted_objects().into_iter().filter(|(object, count)| present.get(object) < Some(count));
        missing.map(|(object, _)| object).collect()
    }

    /// Each version of a server quotes the names that are its keywords, so such quotes do not count.
    fn unquoted_objects(&self) -> BTreeMap<Object, usize> {
        let mut counts = BTreeMap::new();
        for (object, count) in &self.objects {
            *counts.entry(Object { name: without_quotes_of_keywords(&object.name), ..object.clone() }).or_default() += count;
        }
        counts
    }

    /// One line about each database, for a person who is about to replace them.
    #[must_use]
    pub fn overview(&self) -> Vec<String> {
        let mut objects: BTreeMap<&String, usize> = BTreeMap::new();
        self.objects.iter().for_each(|(object, count)| *objects.entry(&object.database).or_default() += count);
        let line = |(name, Estimate { bytes, rows }): (&String, &Estimate)| {
            let facts = [
                objects.get(name).map(|count| counted(*count, "object")),
                rows.map(|rows| format!("about {}", counted(rows, "row"))),
                bytes.map(|bytes| format!("about {}", in_units(bytes))),
            ];
            let name = if name.is_empty() { "the whole server".to_owned() } else { format!("database {name}") };
            format!("{name}: {}", Vec::from_iter(facts.into_iter().flatten()).join(", "))
        };
        self.databases.iter().map(line).collect()
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &String> {
        self.databases.keys().filter(|name| !name.is_empty())
    }

    fn count(&self, object: &Object) -> usize {
        self.objects.get(object).copied().unwrap_or_default()
    }
}

/// The stored form, which [`Inventory::parse`] reads.
impl Display for Inventory {
    fn fmt(&self, f: &mut Formatter<'_>) -> fmt::Result {
        writeln!(f, "stateful-guardian inventory 1")?;
        self.identity.iter().try_for_each(|identity| writeln!(f, "identity\t{identity}"))?;
        self.version.iter().try_for_each(|version| writeln!(f, "version\t{version}"))?;
        self.warnings.iter().try_for_each(|warning| writeln!(f, "warning\t{}", warning.replace(['\t', '\n'], " ")))?;
        for (name, Estimate { bytes, rows }) in &self.databases {
            let [bytes, rows] = [bytes, rows].map(|number| number.map(|number| number.to_string()).unwrap_or_default());
            writeln!(f, "database\t{name}\t{bytes}\t{rows}")?;
        }
        for (Object { database, kind, name }, count) in &self.objects {
            (0..*count).try_for_each(|_| writeln!(f, "object\t{database}\t{kind}\t{name}"))?;
        }
        Ok(())
    }
}

/// Removes the double quotes around each word that has only small letters and underscores.
fn without_quotes_of_keywords(name: &str) -> String {
    let is_keyword = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_lowercase() || c == '_');
    let pieces: Vec<&str> = name.split('"').collect();
    // Two quotes in a row are a part of a name.
    if name.contains("\"\"") || pieces.len().is_multiple_of(2) {
        return name.to_owned();
    }
    let written = |(index, piece): (usize, &str)| {
        if index % 2 == 0 || is_keyword(piece) { piece.to_owned() } else { format!("\"{piece}\"") }
    };
    pieces.into_iter().enumerate().map(written).collect()
}

pub(crate) fn some_of(mut all: Vec<String>) -> String {
    let more = all.len().saturating_sub(NAMED);
    all.truncate(NAMED);
    all.extend((more > 0).then(|| format!("and {more} more")));
    all.join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(lines: &str) -> Inventory {
        Inventory::parse(&lines.replace(',', "\t").replace("; ", "\n"))
    }

    const SHOP: &str = "identity,7; version,15.8; database,shop,2000,30; database,,9,; object,shop,table,orders; object,shop,function,f; \
        object,shop,function,f; object,,account,app";

    #[test]
    fn a_stored_inventory_reads_as_it_was_and_unknown_lines_are_ignored() {
        let inventory = of(&format!("{SHOP}; warning,The role x is left out.; something,new; ; object,short"));
        assert_eq!(Inventory::parse(&inventory.to_string()), inventory);
        assert_eq!(inventory, Inventory { warnings: vec!["The role x is left out.".to_owned()], ..of(SHOP) });
        assert_eq!(
            inventory.overview(),
            ["the whole server: 1 object, about 9 B", "database shop: 3 objects, about 30 rows, about 2.0 kB"]
        );
    }

    #[test]
    fn a_copy_must_have_each_object_by_name_and_number_but_no_estimate() {
        let same = SHOP.replace("2000,30", "1,").replace("identity,7", "object,shop,table,new").replace("database,,9,", "");
        assert_eq!(of(SHOP).compare(&of(&same)).unwrap(), "nothing is missing of the inventory's 1 database and 4 objects");
        for (lost, named) in [
            ("database,shop,2000,30", "database shop"),
            ("object,shop,table,orders", "table orders in shop"),
            ("object,shop,function,f", "function f in shop"),
            ("object,,account,app", "account app"),
        ] {
            let error = of(SHOP).compare(&of(&SHOP.replacen(lost, "", 1))).unwrap_err();
            assert_eq!(error, format!("the restored database lacks 1 object of the backup: {named}"));
        }
        let many: String = (0..25).map(|n| format!("object,,table,{n}; ")).collect();
        assert!(of(&many).compare(&of("")).unwrap_err().ends_with("and 15 more"));
    }

    #[test]
    fn what_came_or_went_during_the_dump_is_not_expected() {
        let before = of(&format!("{SHOP}; database,dropped; object,shop,table,dropped; object,shop,function,f"));
        assert_eq!(before.common(&of(&format!("{SHOP}; object,shop,table,created"))), of(SHOP));
    }

    #[test]
    fn one_database_is_compared_alone_and_must_be_in_the_backup() {
        assert!(of(SHOP).only("shop").compare(&of(&SHOP.replace("account", "x"))).is_ok());
        assert_eq!((of(SHOP).require("shop"), of("database,,9,").require("3")), (Ok(()), Ok(())));
        assert_eq!(of(SHOP).require("shp").unwrap_err(), "the backup has no database shp; it has shop");
        assert!(of(SHOP).is_comparable() && !of("version,1; database,,9,").is_comparable());
    }
}
