//! The steps of `volumes.sh`, and what they find on a volume.

use guardian_ledger::{Exchange, SideName};

use super::volumes::DataMount;

/// The build generates this from `volumes.sh`.
const SCRIPT: &str = include_str!(concat!(env!("OUT_DIR"), "/volumes.sh"));
/// The folder in which the files wait that are not in place.
pub(super) const FOLDER: &str = ".guardian-exchange";
/// With so many files at its top, a volume is the data directory itself.
const FILES_OF_A_SERVER: usize = 3;

/// A step on the volumes of one pod. Each is about the files of one side.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum VolumeStep {
    /// Prints a [`DiskUsage`].
    Look,
    /// Prints only whether the side's files are there, and still have their owner.
    Find,
    /// Creates the folder for the new files.
    Prepare,
    /// Moves the side's files into their folder.
    SetAside,
    /// Moves the side's files out of their folder.
    PutInPlace,
    /// Deletes the side's folder.
    Remove,
    /// Deletes the whole folder of the exchange.
    RemoveFolder,
}

impl VolumeStep {
    /// Its name in the script.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Look => "look",
            Self::Find => "find",
            Self::Prepare => "prepare",
            Self::SetAside => "set-aside",
            Self::PutInPlace => "put-in-place",
            Self::Remove => "remove",
            Self::RemoveFolder => "remove-folder",
        }
    }

    /// The command that runs it on these mounts.
    pub fn command(self, exchange: &Exchange, side: SideName, mounts: &[DataMount]) -> Vec<String> {
        // A volume without a state has not been touched, or was created after the swap.
        let assumed = if exchange.opened.is_some() { SideName::New } else { SideName::Old };
        let words = ["sh", "-c", SCRIPT, "sh", self.name(), &exchange.id, side.as_str(), assumed.as_str()];
        let folders =
            |mount: &DataMount| if mount.is_whole() { ".".to_owned() } else { Vec::from_iter(mount.folders.clone()).join("\n") };
        words
            .map(str::to_owned)
            .into_iter()
            .chain(mounts.iter().flat_map(|mount| [mount.mount_path.clone(), folders(mount)]))
            .collect()
    }
}

/// What a container sees of one mount.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DiskUsage {
    /// The free bytes.
    pub free: u64,
    /// The user of the container.
    pub account: Account,
    /// Whether that user can create a folder at the top.
    pub is_writable: bool,
    /// The database's entries at the top.
    pub data: Vec<Entry>,
    /// The other entries at the top that are not empty.
    pub others: Vec<Entry>,
    /// The other entries within the folders that lead to the data.
    pub neighbours: Vec<Entry>,
    /// The entries of the side in question that are set aside.
    pub aside: Vec<Entry>,
    /// The files within `data` that look like dumps.
    pub dumps: Vec<Entry>,
    /// The files within `aside` that look like dumps.
    pub dumps_aside: Vec<Entry>,
    /// Whether the volume has the files of that side.
    pub has_side: bool,
    /// The user to whom the old files belonged, if they have another owner now.
    pub former_owner: Option<u64>,
    files_at_top: usize,
    owner: u64,
    group: u64,
    mode: u32,
}

/// A Unix user.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// Its ID.
    pub user: u64,
    /// The IDs of its groups.
    pub groups: Vec<u64>,
}

/// A file or a folder.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Entry {
    /// Its path within the mount.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// Whether the container's user can move and delete it.
    pub is_movable: bool,
}

impl Entry {
    fn parse(text: &str) -> Option<Self> {
        let (kibibytes, rest) = text.split_once(' ')?;
        let (is_movable, name) = rest.split_once(' ')?;
        let bytes = kibibytes.parse::<u64>().ok()?.saturating_mul(1024);
        Some(Self { name: name.replace(char::is_control, " "), bytes, is_movable: is_movable == "1" })
    }
}

impl DiskUsage {
    /// Reads the output of a step, which has a part for each mount.
    pub fn parse(output: &str) -> Vec<Self> {
        let mut all: Vec<Self> = Vec::new();
        for line in output.lines() {
            if line == "volume" {
                all.push(Self::default());
            } else if let Some(usage) = all.last_mut() {
                usage.read(line);
            }
        }
        all
    }

    fn read(&mut self, line: &str) {
        let (kind, rest) = line.split_once(' ').unwrap_or((line, ""));
        let numbers: Vec<u64> = rest.split(' ').map_while(|word| word.parse().ok()).collect();
        match (kind, numbers.as_slice()) {
            ("top", &[free, owner, group, mode]) => {
                self.free = free.saturating_mul(1024);
                self.owner = owner;
                self.group = group;
                self.mode = u32::from_str_radix(&mode.to_string(), 8).unwrap_or_default();
            }
            ("account", [user, groups @ ..]) => self.account = Account { user: *user, groups: groups.to_vec() },
            ("former-owner", &[owner]) => self.former_owner = Some(owner),
            ("found", _) => self.has_side = true,
            ("writable", _) => self.is_writable = true,
            ("file", _) => self.files_at_top += 1,
            ("data", _) => self.data.extend(Entry::parse(rest)),
            ("other", _) => self.others.extend(Entry::parse(rest)),
            ("neighbour", _) => self.neighbours.extend(Entry::parse(rest)),
            ("dump", _) => self.dumps.extend(Entry::parse(rest)),
            ("dump-aside", _) => self.dumps_aside.extend(Entry::parse(rest)),
            ("aside", _) => self.aside.extend(Entry::parse(rest)),
            _ => {}
        }
    }

    /// The bytes of the database's files in place.
    pub fn used(&self) -> u64 {
        self.data.iter().map(|entry| entry.bytes).fold(0, u64::saturating_add)
    }

    /// Whether a server seems to keep its files at the top, and not in a folder.
    pub const fn is_data_directory(&self) -> bool {
        self.files_at_top >= FILES_OF_A_SERVER
    }

    /// Fails unless the database's files can be moved aside, and only those.
    ///
    /// # Errors
    /// With the remedy.
    pub fn require_movable(&self, mount: &DataMount) -> Result<(), String> {
        let DataMount { claim, mount_path, .. } = mount;
        if !self.is_writable {
            return Err(format!(
                "the server's user cannot create a folder at the top of the PVC {claim}. Set fsGroup in the pod's securityContext"
            ));
        }
        if let Some(Entry { name, .. }) = self.data.iter().find(|entry| !entry.is_movable) {
            let user = self.account.user;
            return Err(format!(
                "the server's user cannot move {mount_path}/{name} on the PVC {claim}. Give that folder to the user {user}"
            ));
        }
        self.neighbours.first().map_or(Ok(()), |Entry { name, .. }| Err(format!(
            "{mount_path}/{name} on the PVC {claim} is no file of the database, but would be set aside with the folder around it. \
             First move it to {mount_path}"
        )))
    }

    /// Whether the user of another pod could list the top, and create a folder there. `own_group` is the `fsGroup` of the pod that has looked, and
    /// `other_group` that of the other one.
    pub fn admits(&self, other: &Account, own_group: Option<u64>, other_group: Option<u64>) -> bool {
        // Some volumes ignore `fsGroup`.
        let is_opened_by_kubelet = other_group.is_some() && own_group.is_none_or(|group| group == self.group);
        let needed_bits = match other.user {
            0 => 0,
            user if user == self.owner => 0o700,
            _ if other.groups.contains(&self.group) => 0o070,
            _ => 0o007,
        };
        is_opened_by_kubelet || self.mode & needed_bits == needed_bits
    }
}
