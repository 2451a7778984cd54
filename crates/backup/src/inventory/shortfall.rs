//! What one member of a database lacks of another one.

use super::{Inventory, Object};

/// The kinds of objects that have rows or documents.
const TABLES: [&str; 5] = ["table", "system-versioned table", "collection", "capped collection", "clustered collection"];
const ACCOUNT: &str = "account";
/// These kinds differ between healthy members. A replica of MySQL has its events switched off, and a chart may grant privileges in one pod.
const OF_ONE_MEMBER: [&str; 4] = ["enabled event", "grant", "granted role", "default role"];

/// Describes each thing that a member lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Shortfall {
    /// Databases and tables.
    pub data: Vec<String>,
    /// Accounts. Many charts create the one for replication only in the primary.
    pub accounts: Vec<String>,
    /// All other objects, such as views and indexes.
    pub others: Vec<String>,
}

impl Object {
    fn is_table(&self) -> bool {
        TABLES.contains(&self.kind.as_str())
    }
}

impl Inventory {
    /// What another member lacks of this one.
    #[must_use]
    pub fn shortfall_of(&self, member: &Self) -> Shortfall {
        let databases = self.databases_missing_in(member);
        let data = databases.iter().map(|name| format!("database {name}")).collect();
        let mut shortfall = Shortfall { data, ..Shortfall::default() };
        for object in self.objects_missing_in(member) {
            let list = match object.kind.as_str() {
                kind if OF_ONE_MEMBER.contains(&kind) || databases.contains(&object.database) => continue,
                ACCOUNT => &mut shortfall.accounts,
                _ if object.is_table() => &mut shortfall.data,
                _ => &mut shortfall.others,
            };
            list.push(object.to_string());
        }
        shortfall
    }

    /// The database and the name of each table.
    pub(crate) fn tables(&self) -> impl Iterator<Item = (&str, &str)> {
        self.objects.keys().filter(|object| object.is_table()).map(|table| (table.database.as_str(), table.name.as_str()))
    }
}
