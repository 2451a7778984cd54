//! Paragraphs that fit a terminal.

use crate::ops::messages::printable;

/// The width of text for people.
const WIDTH: usize = 120;

/// The lines of a text that begins in this column. All but the first are indented to it. A word that is too long is not broken.
pub(in crate::cli) fn wrapped(text: &str, column: usize) -> String {
    let (mut lines, mut used) = (String::new(), 0);
    for word in printable(text).split_whitespace() {
        let length = word.chars().count();
        if used > 0 && column + used + 1 + length > WIDTH {
            lines.extend(["\n", &" ".repeat(column)]);
            used = 0;
        } else if used > 0 {
            lines.push(' ');
            used += 1;
        }
        lines.push_str(word);
        used += length;
    }
    lines
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_line_is_filled_up_to_the_width_and_has_no_control_character() {
        assert_eq!(super::wrapped("größe a\x1b b ccccccccccc", 111), format!("größe a b\n{}ccccccccccc", " ".repeat(111)));
    }
}
