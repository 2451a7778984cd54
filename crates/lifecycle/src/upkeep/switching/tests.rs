//! Plays a switchover request by request, with each fault before each request, and with the pods' answers in each order.

use std::collections::VecDeque;

use guardian_objects::switching::Switch;
use guardian_policy::role::{Claim, RoleReport};

use crate::tests::example::{Example, policy_of};
use crate::{Relabel, Service};

#[derive(Clone, Copy, Debug, PartialEq)]
enum Fault {
    /// The controller dies, and the next one has to ask the pods again.
    Dies,
    /// A GitOps tool writes the usual selector, and leaves the annotation.
    Reverts,
    /// The role moves on to the third pod.
    MovesOn,
    Hold,
}

#[derive(Clone)]
enum Request {
    Switch(Option<Switch>),
    Label(Relabel),
}

struct World {
    example: Example,
    /// What each server would report as its version of the primary's role.
    servers: [Option<u64>; 3],
    /// The pod whose name is in the selector.
    by_name: Option<String>,
    requests: VecDeque<Request>,
    /// The endpoints of the Service after each change.
    endpoints: Vec<Vec<String>>,
}

impl World {
    /// Pod 0 is the primary.
    fn new() -> Self {
        let mut example = Example::at_rest(3);
        example.policy = Some(policy_of("role: {command: [role], every: 2s}"));
        example.observed.services.push(Service { selects: true, role: Some("primary".to_owned()), ..Service::default() });
        let mut world =
            Self { example, servers: [Some(1), None, None], by_name: None, requests: VecDeque::new(), endpoints: Vec::new() };
        world.play([0, 1, 2], None);
        world.endpoints.drain(..world.endpoints.len() - 1);
        world
    }

    /// As Redis, the old primary may know that it is a replica. As PostgreSQL, it may not.
    fn promote(&mut self, ordinal: usize, steps_down: bool) {
        let version = self.servers.iter().flatten().max().map(|version| version + 1);
        self.servers = self.servers.map(|own| own.filter(|_| !steps_down));
        self.servers[ordinal] = version;
    }

    fn play(&mut self, order: [u32; 3], fault: Option<(usize, Fault)>) {
        for step in 0..60 {
            if let Some((_, fault)) = fault.filter(|(at, _)| *at == step) {
                self.strike(fault);
            }
            match self.requests.pop_front() {
                Some(request) => self.carry_out(request),
                None => self.decide(order),
            }
            let is_selected =
                |name: &String, role: Option<&str>| self.by_name.as_ref().map_or(role == Some("primary"), |it| it == name);
            let pods = self.example.observed.pods.values().filter(|pod| is_selected(&pod.name, pod.role.as_deref()));
            self.endpoints.push(pods.map(|pod| pod.name.clone()).collect());
            self.endpoints.dedup();
        }
    }

    /// The next pod that has news answers, or else a second passes. Then the controller decides.
    fn decide(&mut self, order: [u32; 3]) {
        let claim = |ordinal: u32| {
            let version = self.servers[ordinal as usize];
            Claim { role: version.map_or("replica", |_| "primary").to_owned(), version }
        };
        let (reports, now) = (&mut self.example.observed.roles, self.example.now);
        let is_known =
            |ordinal: &u32| reports.get(ordinal).and_then(|it| it.claim.as_ref()).is_some_and(|(it, _)| *it == claim(*ordinal));
        match order.into_iter().find(|ordinal| !is_known(ordinal)) {
            Some(ordinal) => {
                reports
                    .insert(ordinal, RoleReport { since: now, claim: Some((claim(ordinal), now)), steady: now, silence: None });
            }
            None => self.example.later(1),
        }
        if self.example.observed.set.hold.is_some() {
            self.example.observed.roles.clear();
        }
        let upkeep = self.example.pass().upkeep;
        self.requests.extend(
            upkeep
                .switches
                .into_iter()
                .map(|change| Request::Switch(change.to))
                .chain(upkeep.roles.into_iter().map(Request::Label)),
        );
    }

    fn carry_out(&mut self, request: Request) {
        let observed = &mut self.example.observed;
        match request {
            Request::Switch(to) => {
                self.by_name = to.as_ref().map(|switch| switch.pod.clone());
                observed.services[0].switch = to;
            }
            Request::Label(Relabel { pod, role, .. }) => {
                observed.pods.values_mut().find(|it| it.name == pod).unwrap().role = role;
            }
        }
    }

    fn strike(&mut self, fault: Fault) {
        let now = self.example.now;
        match fault {
            Fault::Dies => {
                self.requests.clear();
                self.example.later(20);
                let unheard = RoleReport { since: now, claim: None, steady: now, silence: None };
                self.example.observed.roles.values_mut().for_each(|report| *report = unheard.clone());
            }
            Fault::Reverts => self.by_name = None,
            Fault::MovesOn => self.promote(2, true),
            Fault::Hold => self.example.observed.set.hold = Some("repair".to_owned()),
        }
    }
}

/// The endpoints during a switchover to pod 1, for each kind of database and each order of the answers.
fn stories(fault: Option<(usize, Fault)>) -> impl Iterator<Item = Vec<Vec<String>>> {
    let orders = [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]];
    orders.into_iter().flat_map(|order| [(order, false), (order, true)]).map(move |(order, steps_down)| {
        let mut world = World::new();
        world.promote(1, steps_down);
        world.play(order, fault);
        assert_eq!((&world.by_name, &world.example.observed.services[0].switch), (&None, &None), "{fault:?} {order:?}");
        assert!(world.endpoints.iter().all(|pods| pods.len() <= 1), "{fault:?} {order:?}: {:?}", world.endpoints);
        world.endpoints
    })
}

#[test]
fn a_switchover_changes_the_endpoints_once() {
    stories(None).for_each(|endpoints| assert_eq!(endpoints, [["redis-0"], ["redis-1"]]));
}

#[test]
fn after_any_fault_the_service_selects_its_role_again_and_never_leads_to_two_pods() {
    for at in 0..15 {
        for (fault, primary) in [(Fault::Dies, "redis-1"), (Fault::Reverts, "redis-1"), (Fault::MovesOn, "redis-2")] {
            for endpoints in stories(Some((at, fault))) {
                assert_eq!(endpoints.last().unwrap(), &[primary], "{fault:?} at {at}");
                let is_back = endpoints[1..].iter().any(|pods| *pods == ["redis-0"]);
                assert!(fault != Fault::Dies || !is_back, "{fault:?} at {at}: {endpoints:?}");
            }
        }
        assert_eq!(stories(Some((at, Fault::Hold))).count(), 12);
    }
}

#[test]
fn a_primary_that_steps_down_without_a_successor_loses_its_label() {
    let mut world = World::new();
    world.servers = [None; 3];
    world.play([0, 1, 2], None);
    assert_eq!(world.endpoints, [vec!["redis-0"], vec![]]);
}

#[test]
fn a_service_that_names_pods_is_left_alone() {
    let mut world = World::new();
    world.example.observed.services[0].names_pods = true;
    world.promote(1, false);
    world.play([0, 1, 2], None);
    assert_eq!(world.endpoints, [vec!["redis-0"], vec![], vec!["redis-1"]]);
}
