//! Tables for people, like those of `kubectl get`.

use std::io::{self, Write};

use super::paragraph::{self, WIDTH};
use crate::plumbing::messages::printable;

/// A cell that may be empty.
pub(in crate::cli) fn or_dash(text: Option<impl ToString>) -> String {
    text.map_or_else(|| "-".to_owned(), |text| text.to_string())
}

/// Writes the rows under their headings. Each column is as wide as its longest cell; the last one is not padded.
pub(in crate::cli) fn write<const N: usize>(out: &mut impl Write, headings: [&str; N], rows: &[[String; N]]) -> io::Result<()> {
    aligned(headings, rows).iter().try_for_each(|(first, last)| writeln!(out, "{}", format!("{first}{last}").trim_end()))
}

/// Like [`write`], but a last cell that does not fit into its line, or that has a command, becomes a paragraph below its row.
pub(in crate::cli) fn write_fitted<const N: usize>(
    out: &mut impl Write,
    headings: [&str; N],
    rows: &[[String; N]],
) -> io::Result<()> {
    aligned(headings, rows).iter().try_for_each(|(first, last)| {
        let line = format!("{first}{last}");
        if line.trim_end().chars().count() <= WIDTH && paragraph::first_command(last).is_none() {
            writeln!(out, "{}", line.trim_end())
        } else {
            writeln!(out, "{}\n  {}", first.trim_end(), paragraph::with_commands(last, 2))
        }
    })
}

/// For each line, all cells but the last with their padding, and the last cell.
fn aligned<const N: usize>(headings: [&str; N], rows: &[[String; N]]) -> Vec<(String, String)> {
    let headings = headings.map(str::to_owned);
    let all = || std::iter::once(&headings).chain(rows);
    let mut widths = [0; N];
    for row in all() {
        for (width, cell) in widths.iter_mut().zip(row) {
            *width = (*width).max(cell.chars().count());
        }
    }
    let padded =
        |cells: &[String]| cells.iter().zip(widths).map(|(cell, width)| format!("{:<width$}   ", printable(cell))).collect();
    all().filter_map(|row| row.split_last()).map(|(last, first)| (padded(first), printable(last))).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    fn columns_are_as_wide_as_their_longest_cell_in_letters() {
        let mut out = Vec::new();
        let rows = [["ä".to_owned(), "x".to_owned()], ["long".to_owned(), String::new()]];
        super::write(&mut out, ["A", "B"], &rows).unwrap();
        assert_eq!(String::from_utf8(out).unwrap(), "A      B\nä      x\nlong\n");
    }
}
