use super::*;

fn minute(number: i64) -> Timestamp {
    Timestamp::UNIX_EPOCH + SignedDuration::from_mins(number)
}

fn problem(id: &str, patience: SignedDuration) -> Problem {
    Problem { id: id.to_owned(), text: "It is full.".to_owned(), patience }
}

/// Each minute has a new leader. In `timeline`, `x` is a minute with the problem, and `?` one in which its namespace cannot be read.
/// In the result, `P` is a message about the problem, and `R` one about its end.
fn posts(timeline: &str, receiver_is_up_from: i64) -> String {
    let mut stored = "{}".to_owned();
    let round = |(now, state): (i64, char)| {
        let mut outbox: Outbox = serde_json::from_str(&stored).unwrap();
        let problems = Vec::from_iter((state == 'x').then(|| problem("shop/db/NoWrites", AFTER_RESTART)));
        let unread = Vec::from_iter((state == '?').then(|| "shop/".to_owned()));
        let message = outbox.update(&problems, &unread, minute(now)).filter(|_| now >= receiver_is_up_from);
        message.iter().for_each(|message| outbox.posted(message));
        stored = serde_json::to_string(&outbox).unwrap();
        message.map_or('.', |message| if message.problems[0].has_ended { 'R' } else { 'P' })
    };
    (0..).zip(timeline.chars()).map(round).collect()
}

#[test]
fn a_problem_and_its_end_are_posted_once() {
    assert_eq!(posts("xxxx...xx", 0), ".P...R..P");
    assert_eq!(posts("xx.x.x...", 0), ".P.....R.", "a crash loop");
    assert_eq!(posts("x..x..x..", 0), ".........", "restarts");
    assert_eq!(posts("xx????x..", 0), ".P......R");
}

#[test]
fn a_receiver_that_was_down_hears_of_it_later() {
    assert_eq!(posts("xxxxxx..", 4), "....P..R");
    assert_eq!(posts("xx......", 6), "......R.");
}

#[test]
fn many_problems_make_one_message_and_fit_into_an_annotation() {
    let problems: Vec<Problem> = (0..2000).map(|n| problem(&format!("{n:063}/{n:063}/{n:040}"), SignedDuration::ZERO)).collect();
    let mut outbox = Outbox::default();
    let message = outbox.update(&problems, &[], minute(0)).unwrap();
    assert_eq!(message.problems.len(), MOST);
    assert!(message.text.len() < 16_383 && message.text.ends_with("more. See `guardian status -A`."), "{}", message.text);
    outbox.update(&[], &[], minute(1));
    assert!(serde_json::to_string(&outbox).unwrap().len() < 230_000);
}

#[test]
fn a_name_mentions_nobody() {
    let hostile = Problem { text: "<!channel> @all [a](b)\nc".to_owned(), ..problem("a/b/@here", SignedDuration::ZERO) };
    let text = Outbox::default().update(&[hostile], &[], minute(0)).unwrap().text;
    assert!(["<", "@all", "@here", "](", "\nc"].iter().all(|markup| !text.contains(markup)), "{text}");
}
