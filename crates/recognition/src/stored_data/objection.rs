//! Why the data cannot follow a change of the pod template, and why it may not.

/// Why a template cannot go on with the data of another one. Each message ends with the remedy.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the message of each variant explains it and its fields")]
pub enum Objection {
    #[error("{to} cannot open the data of {from}. `guardian migrate` rehearses the upgrade, and carries it out")]
    Upgrade { from: String, to: String },
    #[error("{to} cannot open the data that {from} has written. Keep that version, or restore a backup into a new StatefulSet")]
    Downgrade { from: String, to: String },
    #[error(
        "{title} {to} cannot open the data that {title} {from} has written. Keep that version: a downgrade needs {oldest} or later"
    )]
    Patch { title: &'static str, from: String, to: String, oldest: &'static str },
    #[error(
        "{to} cannot read the files of {from}, which have the format {format}. Keep that server, or copy the data into a new StatefulSet"
    )]
    Format { from: String, to: String, format: &'static str },
    #[error("{from} cannot be changed to {to} in one step. Go to {stop} first, and wait until all pods run with it")]
    Skips { from: String, to: String, stop: &'static str },
    #[error("the database has reported that its data is not ready for {to}. {why}. The guardian notices that within a minute")]
    Unready { to: String, why: String },
    #[error(
        "{to} would upgrade the files, and then not start, because {release} has removed the option --{option}. The old version could not \
         start either. Remove that argument, also in the same change"
    )]
    Argument { to: String, option: String, release: &'static str },
    #[error(
        "{to} would upgrade the files, and then not start, because {release} has removed the option {option}, which a configuration file of \
         the running server has. First remove it there. The guardian notices that within a minute after the pod has the new file"
    )]
    OptionInFile { to: String, option: String, release: &'static str },
    #[error(
        "the new image sorts text with {to} instead of {from}, so the indexes on text would miss rows, and admit duplicates. Keep an image \
         with {from}, or move the data with `guardian migrate`, which builds the indexes anew"
    )]
    Libc { from: String, to: &'static str },
    #[error(
        "the image moves from {from} to {to}, whose libraries can sort text differently, so indexes can miss rows. Keep a tag for {from}, or \
         move the data with `guardian migrate`, which builds the indexes anew"
    )]
    Distribution { from: &'static str, to: &'static str },
    #[error(
        "the data is in {from}, but the server would look in {to}, and start empty. Keep the data folder and the volume's mount as they are, or move the data with `guardian migrate`"
    )]
    Moves { from: String, to: String },
    #[error("{why}. The guardian notices that within a minute")]
    Switch { why: &'static str },
    #[error("the data is in {from}, but the server would load {to}, and start empty or with old data. {remedy}")]
    File { from: String, to: String, remedy: String },
    #[error("the volume with the data would be read-only, so the server could not start. Remove `readOnly` from its mount")]
    ReadOnly,
    #[error(
        "the container {container} would no longer mount its volume `{volume}`, and start empty. Keep that mount. If the data may be lost, write `cache: true` in the policy"
    )]
    Unmounted { container: String, volume: String },
    #[error(
        "the data is in {from}, but the program would look in {to}, and start empty. Keep the data folder and the volume's mount as they are"
    )]
    Misses { from: String, to: String },
    #[error("the policy's `inspect` rules out {image}. {why}")]
    RuledOut { image: String, why: String },
}

/// What neither the templates nor the database have shown. Each message fits into a warning of the API server.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[expect(missing_docs, reason = "the message of each variant explains it and its fields")]
pub enum Doubt {
    #[error("neither the old tag nor the database shows which version has written the data, and {to} may not open it")]
    OldVersion { to: String },
    #[error("the tag {tag} shows no version, so the new server may not open the data. Use a tag with a version")]
    NewVersion { tag: String },
    #[error("{to} may not read the files of {from}, whose format the guardian does not know")]
    Format { from: String, to: String },
    #[error("one image has musl, and the other may not. If the C library changes, run REINDEX in every database")]
    Libc,
    #[error("the template no longer names the data folder {folder}. If the server looks elsewhere, it starts empty")]
    Folder { folder: String },
    #[error("the mount of the volume `{volume}` changes. If the program does not follow, it starts empty")]
    Mount { volume: String },
    #[error("{key} changes. If that moves the data folder, the program starts empty")]
    Setting { key: String },
    #[error("the name or the tag of {image} does not fit the releases that `inspect` names, so it may not open the data")]
    Release { image: String },
    #[error("{0}")]
    Unasked(&'static str),
}

/// An upgrade after which the old version cannot open the data any more.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
#[error("there is no way back: {from} cannot open the data once {to} has started")]
pub struct OneWay {
    pub(super) from: String,
    pub(super) to: String,
}

impl Objection {
    /// Whether the server would start without its data. With the other objections, it does not start, or gives wrong answers.
    pub const fn empties(&self) -> bool {
        matches!(self, Self::Moves { .. } | Self::Switch { .. } | Self::File { .. })
    }

    /// The message for a command, which asks the server itself and need not wait for the controller.
    pub fn for_a_restart(&self) -> String {
        if let Self::Switch { why } = self { (*why).to_owned() } else { self.to_string() }
    }

    /// Whether it rests on the answer of the database, which an earlier template cannot overrule.
    pub const fn is_answer(&self) -> bool {
        matches!(self, Self::Unready { .. } | Self::Switch { .. } | Self::OptionInFile { .. })
    }
}
