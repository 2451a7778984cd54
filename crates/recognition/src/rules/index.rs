//! Finds the objects that belong together, so that the checks of a namespace do not compare each object with every other one.

use std::collections::BTreeMap;

use guardian_objects::{DisruptionBudget, Object, Service, StatefulSet, Typed};
use guardian_policy::Policy;

use crate::Neighbours;

/// All numbers are indices into the lists from which it was built.
#[derive(Clone, Debug, Default)]
pub struct Index {
    /// For each StatefulSet, the policies that select it. The first one guards it.
    policies: Vec<Vec<usize>>,
    /// For each StatefulSet, the objects that can matter for it.
    near: Vec<Near>,
    /// For the name of a policy, the StatefulSets that it selects.
    sets: BTreeMap<String, Vec<usize>>,
    services: BTreeMap<String, usize>,
}

/// The objects that can matter for one StatefulSet.
#[derive(Clone, Debug)]
pub(crate) struct Near {
    pub(super) sets: Vec<usize>,
    pub(super) services: Vec<usize>,
    pub(super) budgets: Vec<usize>,
    pub(super) others: Vec<usize>,
}

impl Index {
    pub(super) fn of(
        all: &[&Policy],
        sets: &[&StatefulSet],
        services: &[&Service],
        budgets: &[&DisruptionBudget],
        others: &[&Object],
    ) -> Self {
        let near = near(sets, [&as_objects(sets), &as_objects(services), &as_objects(budgets), others]);
        // Of several objects with one name, the first one counts.
        let services = services.iter().enumerate().rev().map(|(at, service)| (service.name().to_owned(), at)).collect();
        let policies: BTreeMap<&str, usize> =
            all.iter().enumerate().rev().map(|(at, policy)| (policy.name.as_str(), at)).collect();
        let mut index = Self { near, services, ..Self::default() };
        for (at, set) in sets.iter().enumerate() {
            let chosen = Policy::choose_for(all.iter().copied(), set);
            let mut names = chosen.map(|(guard, others)| [vec![guard.name.as_str()], others].concat()).unwrap_or_default();
            index.policies.push(names.iter().filter_map(|name| policies.get(name).copied()).collect());
            names.dedup();
            names.into_iter().for_each(|policy| index.sets.entry(policy.to_owned()).or_default().push(at));
        }
        index
    }

    pub(super) fn policies_of(&self, set: usize) -> &[usize] {
        self.policies.get(set).map_or(&[], Vec::as_slice)
    }

    pub(super) fn near(&self, set: usize) -> Option<&Near> {
        self.near.get(set)
    }

    pub(super) fn sets_of(&self, policy: &str) -> &[usize] {
        self.sets.get(policy).map_or(&[], Vec::as_slice)
    }

    pub(super) fn service(&self, name: &str) -> Option<usize> {
        self.services.get(name).copied()
    }
}

fn as_objects<'o, K: Typed>(typed: &[&'o K]) -> Vec<&'o Object> {
    typed.iter().copied().map(K::deref).collect()
}

/// `lists` has the StatefulSets, the Services, the budgets, and the other objects.
fn near(sets: &[&StatefulSet], lists: [&[&Object]; 4]) -> Vec<Near> {
    let split = |indices: Vec<usize>| {
        let mut end = 0;
        let [sets, services, budgets, others] = lists.map(|list| {
            let range = end..end + list.len();
            end = range.end;
            indices.iter().filter(|at| range.contains(at)).map(|at| at - range.start).collect()
        });
        Near { sets, services, budgets, others }
    };
    // The webhook checks a single StatefulSet, for which nothing has to be divided.
    if sets.len() == 1 {
        return vec![split((0..lists.iter().map(|list| list.len()).sum()).collect())];
    }
    let neighbours = Neighbours::of(lists.concat());
    sets.iter().map(|set| split(neighbours.indices_around(set).collect())).collect()
}
