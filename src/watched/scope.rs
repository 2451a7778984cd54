//! Which namespaces are watched, and by whom.

/// The namespaces to watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Scope {
    /// One namespace.
    Namespace(String),
    /// Every enabled namespace.
    Enabled,
}

impl Scope {
    /// Whether it contains this namespace.
    pub(crate) fn shows(&self, namespace: &str) -> bool {
        matches!(self, Self::Enabled) || matches!(self, Self::Namespace(name) if name == namespace)
    }
}

/// Who watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reader {
    Dashboard,
    /// It needs only the problems, and may not read PriorityClasses or Deployments.
    Controller,
}

/// The namespace and the name of an object.
pub(crate) type Key = (String, String);
