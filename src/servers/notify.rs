//! Shows the problems of all StatefulSets to kubectl, posts them to a receiver, and calls a heartbeat address, while this controller leads.
//!
//! It shares nothing with the controller but the client, so a slow receiver delays no hook.
//!
//! | module | what |
//! |---|---|
//! | `leadership` | follows whether this controller leads |
//! | `notifier` | runs the rounds, the test messages and the heartbeat |
//! | `publisher` | writes the Events and the annotation that kubectl shows |
//! | `webhook` | tests whether the API server reaches the webhook |
//! | `delivery` | posts reports, so that one which is refused blocks no other |
//! | `receiver` | the addresses in the mounted Secret, and the requests to them |
//! | `store` | the Lease with the outbox, through which a command also asks for a test message |

mod delivery;
mod leadership;
mod notifier;
mod publisher;
mod receiver;
mod store;
mod webhook;

pub(crate) use notifier::{failing_metric, run};
pub(crate) use store::request_test;

#[cfg(test)]
mod tests;
