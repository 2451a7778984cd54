//! The layers of the product. Files or folders that import each other can only be understood together, so there is no such circle.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use syn::visit::{self, Visit};
use syn::{Attribute, Item, ItemUse, UseTree};

/// The sources of the guardian and of its runner.
pub(super) const PRODUCT: &[&str] = &[
    "crates/cluster/src",
    "crates/controller/src",
    "crates/admission/src",
    "crates/advice/src",
    "crates/backup/src",
    "crates/ledger/src",
    "crates/lifecycle/src",
    "crates/policy/src",
    "crates/recognition/src",
    "crates/restart/src",
    "crates/status/src",
    "crates/hook/src",
    "crates/objects/src",
    "crates/webhook/src",
    "src",
];

/// A module's path, such as `lifecycle::start`.
type Module = Vec<String>;

/// The files of a crate, with what each of them names of others.
#[derive(Default)]
struct Crate(BTreeMap<Module, Named>);

/// What a file names of other files, apart from its tests.
#[derive(Default)]
struct Named {
    /// What `use` brings into scope: the short name, and its path.
    imported: BTreeMap<String, Vec<String>>,
    /// All paths of at least two parts.
    paths: BTreeSet<Vec<String>>,
}

impl Crate {
    fn read(src: &str) -> Self {
        let mut read = Self::default();
        read.add(&Path::new(env!("CARGO_MANIFEST_DIR")).join(src).join("lib.rs"), &[]);
        read
    }

    /// Adds a file and the modules below it.
    fn add(&mut self, file: &Path, module: &[String]) {
        let text = std::fs::read_to_string(file).expect("a file of the project");
        let parsed = syn::parse_file(&text).expect("code that compiles");
        let is_face = file.file_stem().is_some_and(|stem| stem == "lib" || stem == "mod");
        let below = if is_face { file.parent().expect("a folder").to_owned() } else { file.with_extension("") };
        for item in &parsed.items {
            if let Item::Mod(declared) = item
                && declared.content.is_none()
                && !is_test(&declared.attrs)
            {
                let name = declared.ident.to_string();
                let places: [PathBuf; 2] = [below.join(format!("{name}.rs")), below.join(&name).join("mod.rs")];
                let file = places.iter().find(|place| place.exists()).expect("the file of a module");
                self.add(file, &[module, &[name]].concat());
            }
        }
        let mut named = Named::default();
        named.visit_file(&parsed);
        self.0.insert(module.to_vec(), named);
    }

    /// The file that a path leads to from this module, behind all `pub use`.
    fn target(&self, from: &[String], path: &[String]) -> Option<Module> {
        let named = self.0.get(from)?;
        let (first, mut rest) = path.split_first()?;
        let mut at = match first.as_str() {
            "crate" => Vec::new(),
            "self" => from.to_vec(),
            "super" => from.split_last()?.1.to_vec(),
            name if self.0.contains_key(&[from, &[name.to_owned()]].concat()) => [from, &[name.to_owned()]].concat(),
            name => return self.target(from, &[named.imported.get(name).filter(|to| to.first() != Some(first))?, rest].concat()),
        };
        while let Some((name, left)) = rest.split_first() {
            let module =
                if name == "super" { at.split_last()?.1.to_vec() } else { [&at[..], std::slice::from_ref(name)].concat() };
            if !self.0.contains_key(&module) {
                let leads_on = self.0.get(&at)?.imported.get(name).filter(|_| at != from);
                return leads_on.and_then(|to| self.target(&at, &[to, left].concat())).or(Some(at));
            }
            (at, rest) = (module, left);
        }
        Some(at)
    }

    /// Each file with a file that it imports. A module and those below it may know each other.
    fn imports(&self) -> BTreeSet<(Module, Module)> {
        let all = self.0.iter().flat_map(|(from, named)| named.paths.iter().map(move |path| (from, self.target(from, path))));
        let all = all.filter_map(|(from, to)| Some((from.clone(), to?)));
        all.filter(|(from, to)| !to.starts_with(from) && !from.starts_with(to)).collect()
    }

    /// The files below a top-level module that name one of these other crates.
    fn users_of(&self, module: &str, crates: &[&str]) -> Vec<String> {
        let uses = |named: &Named| named.paths.iter().any(|path| crates.contains(&path[0].as_str()));
        let below = self.0.iter().filter(|(from, _)| from.first().is_some_and(|first| first == module));
        below.filter(|(_, named)| uses(named)).map(|(from, _)| from.join("::")).collect()
    }
}

/// The two files or folders, side by side in one folder, between which an import leads.
fn neighbours((from, to): &(Module, Module)) -> (&[String], &[String]) {
    let shared = from.iter().zip(to).take_while(|(from, to)| from == to).count();
    (&from[..=shared], &to[..=shared])
}

/// The imports that are part of a circle, between files or between the folders that contain them.
fn circles(imports: &BTreeSet<(Module, Module)>) -> Vec<String> {
    let edges: BTreeSet<_> = imports.iter().map(neighbours).collect();
    let is_in_circle = |import: &&(Module, Module)| {
        let (from, to) = neighbours(import);
        let (mut seen, mut next) = (BTreeSet::from([to]), vec![to]);
        while let Some(at) = next.pop() {
            next.extend(edges.iter().filter(|(from, _)| *from == at).map(|(_, on)| *on).filter(|on| seen.insert(on)));
        }
        seen.contains(from)
    };
    imports.iter().filter(is_in_circle).map(shown).collect()
}

fn shown((from, to): &(Module, Module)) -> String {
    format!("{} -> {}", from.join("::"), to.join("::"))
}

pub(super) fn is_test(attributes: &[Attribute]) -> bool {
    attributes
        .iter()
        .any(|a| a.path().is_ident("cfg") && a.meta.require_list().is_ok_and(|l| l.tokens.to_string().contains("test")))
}

impl<'ast> Visit<'ast> for Named {
    fn visit_item(&mut self, item: &'ast Item) {
        if !matches!(item, Item::Mod(module) if is_test(&module.attrs)) {
            visit::visit_item(self, item);
        }
    }

    fn visit_item_use(&mut self, item: &'ast ItemUse) {
        let mut trees = vec![(Vec::new(), &item.tree)];
        while let Some((path, tree)) = trees.pop() {
            let with = |name: String| [&path[..], &[name]].concat();
            let (name, path) = match tree {
                UseTree::Path(part) => {
                    trees.push((with(part.ident.to_string()), &part.tree));
                    continue;
                }
                UseTree::Group(group) => {
                    trees.extend(group.items.iter().map(|tree| (path.clone(), tree)));
                    continue;
                }
                UseTree::Name(name) if name.ident == "self" => (path.last().cloned().unwrap_or_default(), path),
                UseTree::Name(name) => (name.ident.to_string(), with(name.ident.to_string())),
                UseTree::Rename(name) => (name.rename.to_string(), with(name.ident.to_string())),
                UseTree::Glob(_) => (String::new(), path),
            };
            self.paths.insert(path.clone());
            self.imported.insert(name, path);
        }
    }

    fn visit_path(&mut self, path: &'ast syn::Path) {
        if path.segments.len() > 1 && path.leading_colon.is_none() {
            self.paths.insert(path.segments.iter().map(|part| part.ident.to_string()).collect());
        }
        visit::visit_path(self, path);
    }
}

#[test]
fn no_file_or_folder_imports_one_that_imports_it_back() {
    let of_crate = |src| circles(&Crate::read(src).imports()).into_iter().map(move |import| format!("{src}: {import}"));
    let found: Vec<String> = PRODUCT
        .iter()
        .copied()
        .chain(["webhook-certs/src", "crates/testing/src", "crates/testing/scripts/src"])
        .flat_map(of_crate)
        .collect();
    assert!(found.is_empty(), "move what these share into a module below them:\n{}", found.join("\n"));
}

#[test]
fn a_circle_between_folders_is_found_although_their_files_have_none() {
    let module = |path: &str| path.split("::").map(str::to_owned).collect();
    let imports = [("a::x", "b::y"), ("b::z", "a::w"), ("a::x", "c")].map(|(from, to)| (module(from), module(to)));
    assert_eq!(circles(&imports.into()), ["a::x -> b::y", "b::z -> a::w"]);
}

#[test]
fn no_command_imports_another_one() {
    let is_between_commands = |import: &&(Module, Module)| matches!(neighbours(import).1, [cli, to] if cli == "cli" && !["flags", "output"].contains(&to.as_str()));
    let found: Vec<String> = Crate::read("src").imports().iter().filter(is_between_commands).map(shown).collect();
    assert!(found.is_empty(), "move what they share into `ops`, `cli::flags` or `cli::output`:\n{}", found.join("\n"));
}

#[test]
fn the_command_line_makes_no_request_and_the_operations_have_no_flags() {
    let product = Crate::read("src");
    assert_eq!(product.users_of("cli", &["kube", "k8s_openapi", "http", "tokio"]), [""; 0], "move that work into `ops`");
    for module in ["ops", "plumbing", "servers"] {
        assert_eq!(product.users_of(module, &["clap"]), [""; 0], "move those flags into `cli`");
    }
}

#[test]
fn the_plumbing_imports_no_command() {
    let leads_up = |(from, to): &&(Module, Module)| from[0] == "plumbing" && to[0] != "plumbing" && to[0] != "known";
    let found: Vec<String> = Crate::read("src").imports().iter().filter(leads_up).map(shown).collect();
    assert!(found.is_empty(), "move what they need into `plumbing`:\n{}", found.join("\n"));
}

#[test]
fn only_the_servers_and_their_flags_import_the_webhook_or_the_controller() {
    let product = Crate::read("src");
    let users_in = |module| product.users_of(module, &["guardian_controller", "guardian_webhook"]);
    let users = ["cli", "dashboard", "ops", "plumbing"].map(users_in).concat();
    assert_eq!(users, ["cli::webhook"], "move what they need into `guardian-cluster`");
}

/// All packages that this one or its tests need, directly or through others.
fn dependencies(package: &str) -> BTreeSet<&'static str> {
    let entries = include_str!("../../Cargo.lock").split("[[package]]\n");
    let mut found = BTreeSet::new();
    let mut unread = vec![package];
    while let Some(package) = unread.pop() {
        let heading = format!("name = \"{package}\"");
        let lines = entries.clone().filter(|entry| entry.starts_with(&heading)).flat_map(str::lines);
        for name in lines.filter_map(|line| line.strip_prefix(" \"")?.split(['"', ' ']).next()) {
            if found.insert(name) {
                unread.push(name);
            }
        }
    }
    found
}

#[test]
fn no_crate_depends_on_one_that_the_architecture_forbids() {
    let other_products = ["guardian-backup", "guardian-advice", "guardian-status", "guardian-restart"];
    let with_network = ["kube", "hyper"];
    let rules = [
        ("guardian-webhook", &other_products[..]),
        ("guardian-webhook", &["guardian-controller"]),
        ("guardian-controller", &other_products),
        ("guardian-controller", &["guardian-webhook"]),
        // These two depend on all other pure crates.
        ("guardian-status", &with_network),
        ("guardian-advice", &with_network),
    ];
    for (package, forbidden) in rules {
        let needed = dependencies(package);
        assert!(needed.contains("guardian-policy"), "{package} needs {needed:?}");
        assert!(forbidden.iter().all(|name| !needed.contains(name)), "{package} needs one of {forbidden:?}");
    }
}
