//! The advice for lost data, from histories of backups.

use guardian_ledger::{DataLoss, State, Window};
use jiff::Timestamp;

use super::*;
use crate::loss::{SHRINK_LIMIT, compare_with_repository, review};
use crate::stored::history;

fn day(number: f64) -> Timestamp {
    history(&format!("{number} a 0")).remove(0).data.time
}

fn window(from: f64, to: f64) -> Option<Window> {
    Some(Window { from: day(from), to: day(to), checked_from: None })
}

#[test]
fn lost_data_names_the_last_good_backup_until_it_is_accepted() {
    let mut state = State::new("a");
    for backups in ["1 a 100 volumes=x; 2 a 100 volumes=x", "1 a 100 volumes=x; 2 a 100 volumes=x; 3 a 100 volumes=y"] {
        review(&mut state.content, &history(backups), "a", SHRINK_LIMIT);
    }
    let present = history("4 a 0 volumes=y").remove(0).data;
    state.data.loss = Some(DataLoss { since: present.time, why: "PVC x is new".to_owned() });
    assert!(
        state.advice_for_lost_data("shop", "db").unwrap().contains("`guardian restore dump -n shop db --backup a2 --replace`")
    );
    assert_eq!(state.accept_data(present).as_deref(), Some("PVC x is new"));
    review(&mut state.content, &history("2 a 100 volumes=x; 3 a 100 volumes=y; 5 a 10 volumes=y"), "a", SHRINK_LIMIT);
    assert_eq!((state.advice_for_lost_data("shop", "db"), state.content.suspicion), (None, None));
}

#[test]
fn the_archive_is_named_if_it_has_newer_data_of_the_lost_database_than_the_dump() {
    let mut state = State::new("a");
    review(&mut state.content, &history("2 a 100"), "a", SHRINK_LIMIT);
    state.data.loss = Some(DataLoss { since: day(3.0), why: String::new() });
    // The window from the fourth day on is that of the empty database.
    for (restorable, earlier_window, advised) in [
        (window(1.0, 2.5), None, "--to-time 2027-01-02T15:00:00Z"),
        (window(4.0, 5.0), window(1.0, 2.5), "--to-time 2027-01-02T15:00:00Z"),
        (window(4.0, 5.0), window(1.0, 1.5), "--backup a2"),
        (None, None, "--backup a2"),
    ] {
        (state.restorable, state.content.earlier_window) = (restorable, earlier_window);
        let advice = state.advice_for_lost_data("shop", "db").unwrap();
        assert!(advice.contains(advised) && advice.matches("guardian restore").count() == 1, "{advice}");
    }

    let mut state = State::new("a");
    review(&mut state.content, &history("1 a 100; 2 a 10"), "a", SHRINK_LIMIT);
    state.restorable = window(1.0, 2.5);
    let advice = state.advice_for_lost_data("shop", "db").unwrap();
    assert!(advice.contains("-n shop db --backup a1 --replace") && advice.contains("up to 2027-01-02T15:00:00Z"), "{advice}");
}

#[test]
fn other_data_than_the_repository_has_is_a_loss_unless_it_was_restored_or_accepted() {
    let is_lost = |mut state: State, identity, backups| {
        compare_with_repository(&mut state, identity, &history(backups), &Archive::default());
        state.advice_for_lost_data("shop", "db").inspect(|advice| assert!(advice.contains("--backup a2"), "{advice}")).is_some()
    };
    let (new, backups) = (State::new("b"), "1 a 100 identity=1; 2 a 100 identity=1");
    let mut restored = new.clone();
    restored.expect_restored("b", "2", day(3.0));
    assert!(is_lost(new.clone(), "2", backups) && !is_lost(restored, "2", backups));
    assert!(!is_lost(new.clone(), "1", backups) && !is_lost(new.clone(), "2", "") && !is_lost(new, "2", "1 a 100"));
}
