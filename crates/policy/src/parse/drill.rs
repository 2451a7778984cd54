//! The commands of `guardian drill`.

use std::time::Duration;

use super::Check;
use crate::drill::Drill;
use crate::hook::Probe;
use crate::schema::drill as schema;
use crate::written::value::Spanned;

/// The default timeout of one write. After it, the client connects again, as an application does.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);
/// The default timeout of `list` and `members`.
const READ_TIMEOUT: Duration = Duration::from_secs(60);
/// The default timeout of `fill`.
const FILL_TIMEOUT: Duration = Duration::from_secs(3600);

impl Check<'_> {
    pub(super) fn drill(&mut self, drill: Spanned<schema::Drill>) -> Drill {
        let Spanned { value: drill, referenced: at } = drill;
        self.needs("drill", at, drill.write.is_some() || drill.session.is_some(), "drill", "`write` or `session`");
        Drill {
            write: drill.write.map(|command| self.drill_command("write", command, WRITE_TIMEOUT)),
            session: drill.session.map(|command| self.drill_command("session", command, WRITE_TIMEOUT)),
            list: self.drill_command("list", drill.list, READ_TIMEOUT),
            members: drill.members.map(|command| self.drill_command("members", command, READ_TIMEOUT)),
            fill: drill.fill.map(|command| self.drill_command("fill", command, FILL_TIMEOUT)),
            env: drill.env.into_iter().flatten().map(|(name, value)| self.variable("drill", name, value)).collect(),
            loss: drill.loss,
        }
    }

    fn drill_command(&mut self, key: &str, command: Spanned<schema::DrillCommand>, default_timeout: Duration) -> Probe {
        let Spanned { value: command, referenced: at } = command;
        let has_timeout = command.timeout.is_some();
        let probe = self.probe(&format!("drill.{key}"), at, (command.script, command.command), None, command.timeout);
        if has_timeout { probe } else { Probe { timeout: default_timeout, ..probe } }
    }
}
