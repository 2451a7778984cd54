//! Posts reports, so that one which the receiver refuses for good blocks no other.

use std::time::Duration;

use guardian_status::notification::{Message, Report, Style, is_about_message};
use tokio::time::sleep;

use super::receiver::{Receiver, Refusal};

/// After a refusal, this many reports are posted one by one. The others stay due for the next round.
const MOST_SINGLE_REPORTS: usize = 10;

pub(super) struct Delivery<'r> {
    pub(super) receiver: &'r Receiver,
    /// The pause after each message.
    pub(super) pause: Duration,
    /// Whether the delivery has already failed for a while.
    pub(super) keeps_failing: bool,
}

impl Delivery<'_> {
    /// Posts each report to the address of its namespace, or else to the common one, also if another address fails. It calls
    /// `on_posted` with each report that need not be posted again.
    pub(super) async fn post_to_all(&self, reports: &[Report], mut on_posted: impl FnMut(&Report)) -> Result<(), String> {
        let namespaces = self.receiver.namespaces();
        let mut result = Ok(());
        for receiver in self.receiver.all() {
            let is_for_it =
                |report: &&Report| Some(report.namespace()).filter(|name| namespaces.contains(*name)) == receiver.namespace();
            let own = Vec::from_iter(reports.iter().filter(is_for_it).cloned());
            result = result.and(Delivery { receiver: &receiver, ..*self }.post(&own, &mut on_posted).await);
        }
        result
    }

    async fn post(&self, reports: &[Report], mut on_posted: impl FnMut(&Report)) -> Result<(), String> {
        let style = self.receiver.style()?;
        for batch in style.batches(reports) {
            match self.send(&style, &batch.message).await {
                Ok(()) => batch.reports.iter().for_each(&mut on_posted),
                Err(refusal) if self.is_about_message(&refusal) => {
                    return self.post_singly(&style, batch.reports, on_posted).await;
                }
                Err(refusal) => return Err(refusal.why),
            }
        }
        Ok(())
    }

    /// A report is given up only if the receiver accepts the notice about that. Otherwise the receiver is at fault, and the report stays due.
    async fn post_singly(&self, style: &Style, reports: &[Report], mut on_posted: impl FnMut(&Report)) -> Result<(), String> {
        let single = reports.iter().take(MOST_SINGLE_REPORTS).flat_map(|report| style.batches(std::slice::from_ref(report)));
        for batch in single {
            match self.send(style, &batch.message).await {
                Ok(()) => {}
                Err(refusal) if self.is_about_message(&refusal) => {
                    self.send(style, &style.notice_of_refusal()).await.map_err(|_| refusal.why.clone())?;
                    tracing::warn!(why = refusal.why, text = batch.message.text, "the receiver has refused a message for good");
                }
                Err(refusal) => return Err(refusal.why),
            }
            batch.reports.iter().for_each(&mut on_posted);
        }
        Ok(())
    }

    fn is_about_message(&self, refusal: &Refusal) -> bool {
        refusal.status.is_some_and(|status| is_about_message(status, self.keeps_failing))
    }

    async fn send(&self, style: &Style, message: &Message) -> Result<(), Refusal> {
        let result = self.receiver.post(style.format, message).await;
        sleep(self.pause).await;
        result
    }
}
