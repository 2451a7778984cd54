//! Sections with a heading, and tables. On a narrow screen, each row becomes a stack, in which every cell has its heading beside it.

use maud::{Html, ToHtml, html};

/// What is in a cell.
pub(super) struct Cell {
    is_name: bool,
    class: Option<&'static str>,
    content: Html,
}

/// The cell that names its row.
pub(super) fn name(content: impl ToHtml) -> Cell {
    Cell { is_name: true, ..cell(content) }
}

pub(super) fn cell(content: impl ToHtml) -> Cell {
    Cell { is_name: false, class: None, content: content.to_html() }
}

pub(super) fn classed(class: &'static str, content: impl ToHtml) -> Cell {
    Cell { class: Some(class), ..cell(content) }
}

/// A section of the page. `id` is that of its heading.
pub(super) fn section(id: &str, heading: &str, content: &Html) -> Html {
    html! { section aria-labelledby=(id) { h2 id=(id) { (heading) } (content) } }
}

/// A table that the heading with this ID names.
pub(super) fn table<const N: usize>(heading: &str, columns: [&str; N], rows: impl Iterator<Item = [Cell; N]>) -> Html {
    html! { table.stacks role="table" aria-labelledby=(heading) { (content(columns, rows)) } }
}

/// What is in a table.
pub(super) fn content<const N: usize>(columns: [&str; N], rows: impl Iterator<Item = [Cell; N]>) -> Html {
    html! {
        thead role="rowgroup" { tr role="row" { @for column in columns { th scope="col" role="columnheader" { (column) } } } }
        tbody role="rowgroup" {
            @for row in rows {
                tr role="row" {
                    @for (column, Cell { is_name, class, content }) in columns.iter().zip(row) {
                        @if is_name { th scope="row" role="rowheader" { (content) } }
                        @else { td class=[class] role="cell" data-label=(column) { (content) } }
                    }
                }
            }
        }
    }
}
