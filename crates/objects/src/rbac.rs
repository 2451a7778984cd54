//! Who has which rights.

models! {
    /// A RoleBinding.
    RoleBinding like rbac::RoleBinding {
        subjects: &[Subject] = "/subjects";
    }

    /// Somebody to whom a binding gives rights.
    Subject like rbac::Subject {
        kind, kind_mut: &str = "/kind";
        name, name_mut: &str = "/name";
    }
}

kind!(RoleBinding like rbac::RoleBinding);
