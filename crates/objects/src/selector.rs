//! Selectors of labels and of nodes.

use crate::Texts;

models! {
    /// A selector of labels.
    LabelSelector like meta::LabelSelector {
        match_labels: Texts = "/matchLabels";
        match_expressions, match_expressions_mut: &[Requirement] = "/matchExpressions";
    }

    /// A condition for one label or field.
    Requirement like meta::LabelSelectorRequirement {
        key: &str = "/key";
        operator: &str = "/operator";
        values, values_mut: Vec<&str> = "/values";
    }

    /// A selector of nodes. One of its terms has to match.
    NodeSelector like core::NodeSelector {
        terms: &[NodeSelectorTerm] = "/nodeSelectorTerms";
    }

    /// Conditions that a node has to meet together.
    NodeSelectorTerm like core::NodeSelectorTerm {
        match_expressions: &[Requirement] = "/matchExpressions";
        match_fields: &[Requirement] = "/matchFields";
    }
}

impl Requirement {
    /// Whether a label or field with this value meets the condition. `None` stands for a missing label.
    pub fn is_met_by(&self, value: Option<&str>) -> bool {
        let values = self.values();
        let is_listed = value.is_some_and(|value| values.contains(&value));
        let order = || Some(value?.parse::<i64>().ok()?.cmp(&values.first()?.parse().ok()?));
        match self.operator() {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => value.is_some(),
            "DoesNotExist" => value.is_none(),
            "Gt" => order().is_some_and(std::cmp::Ordering::is_gt),
            "Lt" => order().is_some_and(std::cmp::Ordering::is_lt),
            _ => true,
        }
    }
}

impl LabelSelector {
    /// Whether it is written as a map. An empty map selects everything, and a missing one nothing.
    pub fn is_map(&self) -> bool {
        self.as_json().is_object()
    }
}
