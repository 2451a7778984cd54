//! The report of a scan as one web page. It has no script and loads nothing. maud escapes all names and messages.

use guardian_advice::scan::{Database, Report, Risk, word};
use maud::{DOCTYPE, Html, html};

use super::{description, facts, limits, others, summary};

const STYLE: &str = include_str!("report.css");

pub(super) fn page(report: &Report) -> Html {
    let title = report
        .cluster
        .as_ref()
        .map_or_else(|| "Risks of databases in manifests".to_owned(), |name| format!("Risks of databases in the cluster {name}"));
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta http-equiv="Content-Security-Policy" content="default-src 'none'; style-src 'unsafe-inline'";
                title { (title) }
                style { (Html::from_already_escaped_const(STYLE)) }
            }
            body {
                h1 { (title) }
                p { (summary(report)) }
                @for database in &report.databases { (section(database)) }
                @for (name, why, found) in others(report) { section { h2 { (name) " " small { (why) } } (risks(found)) } }
                h2 { "Not checked" }
                ul { @for limit in limits(report) { li { (limit) } } }
                footer { "Made by guardian scan " (env!("CARGO_PKG_VERSION")) " on " (crate::plumbing::now().strftime("%Y-%m-%d at %H:%M UTC")) "." }
            }
        }
    }
}

fn section(database: &Database) -> Html {
    html! {
        section {
            h2 { (database.full_name()) " " small { (description(database)) } }
            (risks(&database.risks))
            @for fact in facts(database) { p { (fact) } }
        }
    }
}

fn risks(all: &[Risk]) -> Html {
    html! {
        @for risk in all {
            div.risk {
                span class=(word(risk.severity)) { (word(risk.severity)) }
                p { (risk.message) br; small { (risk.remedy) } }
            }
        }
    }
}
