//! Paragraphs that fit a terminal.

use crate::plumbing::messages::printable;
use textwrap::{Options, WordSplitter};

/// The width of text for people.
pub(super) const WIDTH: usize = 120;

/// The lines of a text that begins in this column. All but the first are indented to it. A word that is too long is not broken.
pub(in crate::cli) fn wrapped(text: &str, column: usize) -> String {
    let words = Vec::from_iter(printable(text).split_whitespace().map(str::to_owned)).join(" ");
    let options = Options::new(WIDTH.saturating_sub(column)).break_words(false).word_splitter(WordSplitter::NoHyphenation);
    textwrap::wrap(&words, options).join(&format!("\n{}", " ".repeat(column)))
}

/// Like [`wrapped`], but each command in backquotes gets a line of its own, and is never broken, so that it can be copied.
pub(in crate::cli) fn with_commands(text: &str, column: usize) -> String {
    let (mut lines, mut rest) = (Vec::new(), text);
    while let Some((before, command, after)) = first_command(rest) {
        lines.extend([wrapped(before, column), format!("    {}", printable(command))]);
        rest = after.trim_start_matches([',', '.', ';', ':', ' ']);
    }
    lines.push(wrapped(rest, column));
    lines.retain(|line| !line.is_empty());
    lines.join(&format!("\n{}", " ".repeat(column)))
}

/// The first command that has arguments, with the text before and after it. The mere name of a command stays in its sentence.
pub(super) fn first_command(text: &str) -> Option<(&str, &str, &str)> {
    text.match_indices('`').find_map(|(at, _)| {
        let (before, quoted) = text.split_at_checked(at)?;
        let (command, after) = quoted.strip_prefix('`')?.split_once('`')?;
        let is_program = ["guardian ", "kubectl "].iter().any(|program| command.starts_with(program));
        (is_program && (command.contains(" -n ") || command.split(' ').count() > 3)).then_some((before, command, after))
    })
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_line_is_filled_up_to_the_width_and_has_no_control_character() {
        assert_eq!(super::wrapped("größe a\x1b b ccccccccccc", 111), format!("größe a b\n{}ccccccccccc", " ".repeat(111)));
    }

    #[test]
    fn a_command_that_can_be_run_has_a_line_of_its_own() {
        let long = format!("kubectl delete pod {}", "x".repeat(130));
        let text = format!("see `guardian history`, then run `guardian guard -n shop db`, or `{long}`. A lone ` stays");
        let lines =
            format!("see `guardian history`, then run\n      guardian guard -n shop db\n  or\n      {long}\n  A lone ` stays");
        assert_eq!(super::with_commands(&text, 2), lines);
    }
}
