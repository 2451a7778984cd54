//! A database with one primary and two replicas, its nodes, and what its hooks do: as `examples/postgres`.

use super::Broken;

pub(super) const PODS: usize = 3;

/// What a pod does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum Condition {
    /// It waits in its init container. Once it is told of a failover, it does not start by itself any more.
    Prepares {
        is_closed: bool,
    },
    Runs,
    /// Its container has ended, and may start again.
    Crashed,
    /// Its kubelet has stopped it, because it was deleted.
    Stopped,
}

/// What the kubelet knows of a pod.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Status {
    pub(super) generation: u8,
    pub(super) restarts: u8,
    pub(super) is: Condition,
    /// When its container has last started, and the one before it.
    pub(super) started: [u32; 2],
}

/// A server with its volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) struct Server {
    pub(super) status: Status,
    /// Its version as a primary; 0 in a replica.
    pub(super) version: u8,
    /// The writes that it has, one bit each.
    pub(super) log: u8,
    /// The server from which it copies. The connection outlasts the label by which it was found.
    pub(super) upstream: Option<usize>,
    /// Whether it looks for no primary any more.
    pub(super) is_cut_off: bool,
    /// The primary whose label it waits for before it does.
    awaits: Option<usize>,
    /// The version that it gets any moment, because a script that was killed has asked for that.
    pub(super) promotes: Option<u8>,
    /// Whether the others cannot reach it, except for those of which this is true as well.
    pub(super) is_apart: bool,
    /// Whether it can say how new its data is.
    pub(super) has_position: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub(super) struct Database {
    pub(super) servers: [Server; PODS],
    /// Whether a write is acknowledged only once a replica has it.
    pub(super) is_synchronous: bool,
    /// The writes that were acknowledged.
    pub(super) acknowledged: u8,
    pub(super) promotions: u8,
    /// Whether a switchover has ended the writes of pod 0.
    pub(super) is_closed: bool,
    /// The replica that its script is about to promote.
    pub(super) successor: Option<usize>,
}

impl Database {
    /// Pod 0 is the primary.
    pub(super) fn new(is_synchronous: bool) -> Self {
        let status = Status { generation: 0, restarts: 0, is: Condition::Runs, started: [0; 2] };
        let replica = Server {
            status,
            version: 0,
            log: 0,
            upstream: Some(0),
            is_cut_off: false,
            awaits: None,
            promotes: None,
            is_apart: false,
            has_position: true,
        };
        let servers = [Server { version: 1, upstream: None, ..replica }, replica, replica];
        Self { servers, is_synchronous, acknowledged: 0, promotions: 0, is_closed: false, successor: None }
    }

    pub(super) fn runs(&self, n: usize) -> bool {
        self.servers[n].status.is == Condition::Runs
    }

    pub(super) fn hears(&self, n: usize, other: usize) -> bool {
        n != other && self.runs(other) && self.servers[n].is_apart == self.servers[other].is_apart
    }

    pub(super) fn primaries(&self) -> impl Iterator<Item = usize> {
        (0..PODS).filter(|n| self.runs(*n) && self.servers[*n].version > 0)
    }

    pub(super) fn followers(&self, primary: usize) -> impl Iterator<Item = usize> {
        (0..PODS).filter(move |n| self.servers[*n].upstream == Some(primary))
    }

    /// The servers that can have a write acknowledged.
    pub(super) fn writers(&self) -> impl Iterator<Item = usize> {
        self.primaries().filter(|n| self.is_open(*n) && (!self.is_synchronous || self.followers(*n).next().is_some()))
    }

    pub(super) fn is_open(&self, n: usize) -> bool {
        n != 0 || !self.is_closed || self.servers[0].version > 1
    }

    /// The end of a switchover. The replicas that still follow pod 0 have been pointed at the successor.
    pub(super) fn hand_over(&mut self, n: usize) {
        self.successor = None;
        self.promote(n, 2);
        self.servers.iter_mut().filter(|server| server.upstream == Some(0)).for_each(|server| server.upstream = Some(n));
    }

    /// Connections end, and replicas find the server that has the label of the primary.
    pub(super) fn connect(&mut self, labelled: &[usize]) {
        for n in 0..PODS {
            let version = |other: usize| if self.hears(n, other) { self.servers[other].version } else { 0 };
            let found = labelled.iter().map(|other| version(*other)).max().unwrap_or(0);
            if self.servers[n].awaits.is_some_and(|newest| found >= version(newest)) {
                (self.servers[n].is_cut_off, self.servers[n].awaits) = (false, None);
            }
            let server = self.servers[n];
            let is_primary = |other: &usize| self.hears(n, *other) && self.servers[*other].version > 0;
            let looks = self.runs(n) && server.version == 0 && !server.is_cut_off;
            let upstream = server.upstream.into_iter().chain(labelled.iter().copied()).find(is_primary).filter(|_| looks);
            if let Some(primary) = upstream.filter(|_| upstream != server.upstream) {
                self.servers[n].log = self.servers[primary].log;
            }
            self.servers[n].upstream = upstream;
        }
    }

    /// A write is acknowledged as soon as that is possible: only this replica has it besides.
    pub(super) fn write(&mut self, replica: usize) {
        let Some(primary) = self.servers[replica].upstream else { return };
        let write = 1 << self.acknowledged.count_ones();
        self.servers[primary].log |= write;
        self.servers[replica].log = self.servers[primary].log;
        self.acknowledged |= write;
    }

    /// `init` and `rejoin`: the server follows the newest primary that it hears, unless it is a newer one.
    pub(super) fn rejoin(&mut self, n: usize) {
        let is_newer = |other: &usize| self.hears(n, *other) && self.servers[*other].version > self.servers[n].version;
        let newest = (0..PODS).filter(is_newer).max_by_key(|other| self.servers[*other].version);
        let server = &mut self.servers[n];
        server.awaits = newest.filter(|_| server.is_cut_off);
        server.is_cut_off = server.awaits.is_some();
        server.upstream = server.upstream.filter(|upstream| Some(*upstream) == newest);
        if newest.is_some() {
            server.version = 0;
        }
    }

    /// `fence`: how new the data is, unless it refuses.
    pub(super) fn fence(&mut self, n: usize, lost: usize, is_proof: bool, broken: Option<Broken>) -> Option<u32> {
        // As in the built-in scripts, a replica that is cut off already gives its proof without trying the primary again.
        let tries_primary = !(is_proof && self.servers[n].is_cut_off) && broken != Some(Broken::Question);
        let is_heard = tries_primary && self.hears(n, lost);
        if is_heard || self.servers[n].version > 0 || is_proof && !self.is_synchronous {
            return None;
        }
        (self.servers[n].is_cut_off, self.servers[n].awaits) = (broken != Some(Broken::CutOff), None);
        Some(self.servers[n].log.count_ones())
    }

    /// `leave` about the last pod: the replica that stays has to have all that the primary has.
    pub(super) fn is_safe_to_leave(&self) -> bool {
        self.primaries().any(|primary| self.followers(primary).any(|n| self.servers[n].log == self.servers[primary].log))
    }

    /// Whether `failover` goes ahead: it asks the others first.
    pub(super) fn is_unrivalled(&self, n: usize, version: u8) -> bool {
        (0..PODS).all(|other| !self.hears(n, other) || self.servers[other].version < version)
    }

    pub(super) fn promote(&mut self, n: usize, version: u8) {
        (self.servers[n].version, self.servers[n].promotes) = (version, None);
        self.promotions += 1;
    }

    /// Its own failover, if all replicas agree: they follow one that has every write.
    pub(super) fn elect(&mut self, n: usize) -> Option<()> {
        let agrees = |other: usize| {
            !self.hears(other, 0) && self.servers[other].promotes.is_none() && (other == n || self.hears(n, other))
        };
        let is_right = self.runs(n) && self.servers[n].log == self.acknowledged && self.promotions == 0;
        (is_right && (1..PODS).all(agrees)).then_some(())?;
        self.promote(n, 2);
        (1..PODS).filter(|other| *other != n).for_each(|other| self.servers[other].upstream = Some(n));
        Some(())
    }

    pub(super) fn stop(&mut self, n: usize, is: Condition) {
        (self.servers[n].status.is, self.servers[n].promotes) = (is, None);
        self.successor = self.successor.filter(|_| n != 0);
    }
}
