//! Recognises from manifests which database a StatefulSet runs, and who forms its cluster and chooses its primary.
//!
//! `guardian new` chooses a built-in policy by that, and lint and the webhook report one that does not fit. The evidence is what the pods do:
//! images, commands, variables, ports, and the ConfigMaps that they use. The name of a chart never counts. The webhook has only the
//! StatefulSet, so the lack of a sign proves nothing while a ConfigMap [is unseen](Settings::unseen).
//!
//! | module | what |
//! |---|---|
//! | `container` | the commands, image and ports of a container |
//! | `database` | the database of a container, by the signs in each `engine.yaml` |
//! | `settings` | the commands, variables and configuration files of a pod, as a text to search |
//! | `launch` | the settings that a server ends up with, if no script starts it |
//! | `arrangement` | who forms the cluster and chooses the primary |
//! | `fit` | which built-in policy suits that, and which would work against it |
//! | `clients` | Services that lead clients to separate servers, or writers to a replica |
//! | `durability` | whether a crash loses acknowledged writes |
//! | `majority` | which databases stop without a majority of their members |
//! | `dumps` | which databases cannot be dumped |
//! | `group` | which StatefulSets are one database |
//! | `neighbours` | the few objects of a namespace that can matter for a StatefulSet |
//! | `kafka` | Kafka listeners to which the hooks cannot log in |
//! | `stored_data` | where the data is, and which versions can open it |
//! | `set_identity` | whose database a StatefulSet is, and on which PVCs |
//! | `shell` | images that lack a shell or other programs |
//! | `image_programs` | whether an image has the programs that a policy's scripts call |
//! | `hardened` | the publishers of hardened images, and the profiles of their images |
//! | `support` | what the name and tag of an image tell: the release, its end of life, and its data folder |
//! | `persistence`, `pre_stop` | whether data outlives its pod, and whether a handler may stop the server |
//! | `rules` | the table of rules, and the checks that the webhook shares with `lint` |

mod arrangement;
mod clients;
mod container;
mod database;
mod dumps;
mod durability;
mod fit;
mod group;
mod hardened;
pub mod image_programs;
mod kafka;
mod launch;
mod majority;
mod neighbours;
pub mod persistence;
mod pre_stop;
pub mod rules;
mod set_identity;
mod settings;
mod shell;
mod stored_data;
pub mod support;
#[cfg(test)]
mod tests;

pub use arrangement::Arrangement;
pub use container::command_line;
pub use database::image_names;
pub use database::{Database, Unsupported};
pub use durability::TURN_ON_APPEND_ONLY;
pub use durability::needs_append_only_file;
pub use fit::may_move_primary;
pub use fit::{SENTINEL_HOST, another_database};
pub use group::group;
use guardian_objects::{Container, Object};
pub use launch::{Launch, Persistence};
pub use majority::may_need_majority;
pub use neighbours::Neighbours;
pub use neighbours::words;
pub use pre_stop::PreStop;
pub use set_identity::{SetIdentity, releases};
pub use settings::Settings;
pub use shell::MissingPrograms;
pub use shell::lacks_shell;
pub use stored_data::{AnyProgram, Doubt, Objection, OneWay, StoredData, Transition, named_folder};

use guardian_policy::Logic;

/// A StatefulSet that runs a database for which there are built-in policies.
#[derive(Debug)]
pub struct Recognised<'s> {
    /// The database.
    pub database: Database,
    /// The container of its server.
    pub container: &'s Container,
    /// Who forms its cluster and chooses its primary.
    pub arrangement: Arrangement,
    /// What its pods are configured with.
    pub settings: Settings,
}

/// Why a StatefulSet was not recognised.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unknown {
    /// It runs another program that is known.
    #[error("it runs {0}, for which there is no built-in policy")]
    Other(&'static str),
    /// Nothing points to a database.
    #[error("no image, command, variable or port of its containers ({0}) belongs to a database that has a built-in policy")]
    Nothing(String),
}

/// Recognises a StatefulSet or a Deployment. `others` are the objects of its namespace, as far as they are known.
///
/// # Errors
/// If it runs no database for which there is a built-in policy.
pub fn recognise<'s>(workload: &'s Object, others: &[&Object]) -> Result<Recognised<'s>, Unknown> {
    let set = workload.as_workload();
    let containers = set.pod_spec().containers();
    let Some((database, container)) = database::server(containers) else {
        let names = || containers.iter().map(Container::name).collect::<Vec<_>>().join(", ");
        let other = containers.iter().find_map(Unsupported::of);
        return Err(other.map_or_else(|| Unknown::Nothing(names()), |other| Unknown::Other(other.title)));
    };
    let settings = Settings::of(set, container, others);
    let is_galera = database.has(Logic::MySql) && arrangement::is_galera(container, &settings);
    let database = if is_galera { Database::with(Logic::Galera).unwrap_or(database) } else { database };
    let evidence = arrangement::Evidence { database: database.description, set, container, settings: &settings, others };
    let arrangement = arrangement::of(&evidence);
    Ok(Recognised { database, container, arrangement, settings })
}

/// The containers of a StatefulSet, or of another workload.
fn containers(workload: &Object) -> &[Container] {
    workload.as_workload().pod_spec().containers()
}
