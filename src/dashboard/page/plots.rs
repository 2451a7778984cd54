//! Resource usage and application metrics as small plots: one card per family, with one line per pod.

use jiff::Timestamp;
use maud::{Html, html};

use super::table;
use crate::dashboard::samples::Plot;

/// Maximum number of lines in a card.
const LINES: usize = 16;
/// Size of the plot in its own units. It is stretched to the available space.
const WIDTH: f64 = 160.0;
const HEIGHT: f64 = 26.0;

/// The section of the page.
pub(super) fn section(plots: &[Plot]) -> Html {
    let newest = plots.iter().flat_map(|plot| &plot.lines).filter_map(|(_, points)| Some(points.last()?.0)).max();
    let content = html! {
        @if plots.is_empty() { p.empty { "The controller serves no metrics of this StatefulSet." } }
        @else { div.cards { @for plot in plots { (card(plot, newest)) } } }
    };
    table::section("plots-h", "Usage and metrics", &content)
}

fn card(plot: &Plot, newest: Option<Timestamp>) -> Html {
    let rate = plot.family.kind == "counter";
    html! {
        div.card {
            h3 { (plot.name) @if rate { span.unit { " per second" } } }
            @if !plot.family.help.is_empty() { p.sub { (plot.family.help) } }
            @for (name, points) in plot.lines.iter().take(LINES) { (line(&plot.name, name, points, newest)) }
            @if plot.lines.len() > LINES { p.sub { "and " (plot.lines.len() - LINES) " more" } }
        }
    }
}

fn line(family: &str, name: &str, points: &[(Timestamp, f64)], newest: Option<Timestamp>) -> Html {
    let name = if name.is_empty() { "StatefulSet" } else { name };
    let values = || points.iter().map(|(_, value)| *value);
    let (least, most) = (values().fold(f64::INFINITY, f64::min), values().fold(f64::NEG_INFINITY, f64::max));
    // What the latest reading lacks has no value any more.
    let Some((_, latest)) = points.last().filter(|(at, _)| Some(*at) >= newest) else {
        return html! { div.plot { span.plot-name { (name) } span {} span.num.muted { "-" } } };
    };
    let label = format!(
        "{family} of {name}: {} now, from {} to {} in {} samples",
        number(*latest),
        number(least),
        number(most),
        points.len()
    );
    html! {
        div.plot {
            span.plot-name title=(name) { (name) }
            svg viewBox={ "0 0 " (WIDTH) " " (HEIGHT) } preserveAspectRatio="none" role="img" aria-label=(label) {
                title { (number(least)) " to " (number(most)) }
                polyline points=(drawn(points, least, most)) {}
            }
            span.num { (number(*latest)) }
        }
    }
}

/// The points of the line, from the first sample to the last over the whole width. A constant value is drawn in the middle.
fn drawn(points: &[(Timestamp, f64)], least: f64, most: f64) -> String {
    let (Some((first, _)), Some((last, _))) = (points.first(), points.last()) else { return String::new() };
    let whole = last.duration_since(*first).as_secs_f64();
    let place = |(at, value): &(Timestamp, f64)| {
        let x = if whole > 0.0 { at.duration_since(*first).as_secs_f64() / whole * WIDTH } else { 0.0 };
        let part = if most > least { (value - least) / (most - least) } else { 0.5 };
        format!("{x:.1},{:.1}", HEIGHT - 2.0 - part * (HEIGHT - 4.0))
    };
    let mut drawn: Vec<String> = points.iter().map(place).collect();
    if points.len() == 1 {
        drawn.push(format!("{WIDTH:.1},{:.1}", HEIGHT / 2.0));
    }
    drawn.join(" ")
}

/// Formats a number with three significant digits, and with a prefix such as `k` if it is large.
pub(super) fn number(value: f64) -> String {
    let (scaled, prefix) = match value.abs() {
        size if size >= 1e12 => (value / 1e12, "T"),
        size if size >= 1e9 => (value / 1e9, "G"),
        size if size >= 1e6 => (value / 1e6, "M"),
        size if size >= 1e4 => (value / 1e3, "k"),
        _ => (value, ""),
    };
    let digits = match scaled.abs() {
        size if size >= 100.0 || scaled.fract() == 0.0 => 0,
        size if size >= 10.0 => 1,
        size if size >= 0.1 => 2,
        _ => 4,
    };
    format!("{scaled:.digits$}{prefix}")
}
