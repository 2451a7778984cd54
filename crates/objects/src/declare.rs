//! The macros that turn a table of fields into a type with methods.

/// Declares types. `like` names the type of `k8s_openapi` that has the same fields, and the lines are those of `fields`.
macro_rules! models {
    ($($(#[$doc:meta])* $name:ident like $group:ident::$schema:ident { $($lines:tt)* })*) => {
        $(
            $(#[$doc])*
            #[derive(Clone, Debug, Default, PartialEq, Eq, bytemuck::TransparentWrapper, serde::Deserialize, serde::Serialize)]
            #[serde(transparent)]
            #[repr(transparent)]
            pub struct $name(serde_json::Value);

            conversions!($name);
        )*
        fields! { $($name like $group::$schema { $($lines)* })* }
    };
}

/// A line `getter, editor: Type = "/path";` declares the methods for one field. The editor is optional, and the type is a `Field`.
macro_rules! fields {
    ($($name:ident like $group:ident::$schema:ident { $($(#[$doc:meta])* $getter:ident $(, $editor:ident)?: $type:ty = $path:literal;)* })*) => {
        $(impl $name {$(
            #[doc = concat!("Reads `", $path, "`.")]
            $(#[$doc])*
            pub fn $getter(&self) -> $type {
                crate::field::read(self.as_json(), $path)
            }

            editor!($($editor)?: $type = $path);
        )*})*

        #[test]
        fn kubernetes_has_each_declared_field() {
            $($(assert!(crate::field::is_in_schema::<crate::declare::schemas::$group::$schema>($path), "{} has no field {}", stringify!($name), $path);)*)*
        }
    };
}

macro_rules! editor {
    (: $type:ty = $path:literal) => {};
    ($editor:ident: $type:ty = $path:literal) => {
        #[doc = concat!("Edits `", $path, "`.")]
        pub fn $editor(&mut self) -> crate::Edit<'_, $type> {
            crate::Edit::new(self.json_mut(), $path)
        }
    };
}

macro_rules! conversions {
    ($name:ident) => {
        impl $name {
            /// Takes JSON as it is.
            pub fn from_json(json: serde_json::Value) -> Self {
                Self(json)
            }

            /// Borrows JSON as it is.
            pub fn from_json_ref(json: &serde_json::Value) -> &Self {
                bytemuck::TransparentWrapper::wrap_ref(json)
            }

            /// Stands for one that does not exist. All its fields are empty.
            pub fn absent() -> &'static Self {
                Self::from_json_ref(&serde_json::Value::Null)
            }

            /// Whether it is missing or null.
            pub fn is_absent(&self) -> bool {
                self.0.is_null()
            }

            /// All its fields, to print, compare or send them.
            pub fn as_json(&self) -> &serde_json::Value {
                &self.0
            }

            /// All its fields, to print, compare or send them.
            pub fn into_json(self) -> serde_json::Value {
                self.0
            }

            /// Applies a JSON merge patch.
            pub fn merge(&mut self, patch: &serde_json::Value) {
                json_patch::merge(self.json_mut(), patch);
            }

            pub(crate) fn json_mut(&mut self) -> &mut serde_json::Value {
                &mut self.0
            }
        }

        impl crate::Model for $name {}

        impl std::borrow::Borrow<serde_json::Value> for $name {
            fn borrow(&self) -> &serde_json::Value {
                &self.0
            }
        }

        impl PartialEq<serde_json::Value> for $name {
            fn eq(&self, other: &serde_json::Value) -> bool {
                self.0 == *other
            }
        }
    };
}

/// Gives a type that has `metadata` the methods of `Object`.
macro_rules! with_metadata {
    ($name:ident) => {
        impl std::ops::Deref for $name {
            type Target = crate::Object;

            fn deref(&self) -> &crate::Object {
                crate::Object::from_json_ref(self.as_json())
            }
        }

        impl std::ops::DerefMut for $name {
            fn deref_mut(&mut self) -> &mut crate::Object {
                bytemuck::TransparentWrapper::wrap_mut(self.json_mut())
            }
        }
    };
}

/// Declares that a type is a whole object of the API.
macro_rules! kind {
    ($name:ident like $group:ident::$schema:ident) => {
        with_metadata!($name);

        impl crate::Typed for $name {
            type Schema = crate::declare::schemas::$group::$schema;
        }

        impl From<$name> for crate::Object {
            fn from(typed: $name) -> Self {
                Self::from_json(typed.into_json())
            }
        }
    };
}

/// The API groups that `like` can name.
pub(crate) mod schemas {
    pub(crate) use k8s_openapi::api::apps::v1 as apps;
    pub(crate) use k8s_openapi::api::batch::v1 as batch;
    pub(crate) use k8s_openapi::api::core::v1 as core;
    pub(crate) use k8s_openapi::api::networking::v1 as networking;
    pub(crate) use k8s_openapi::api::policy::v1 as policy;
    pub(crate) use k8s_openapi::api::rbac::v1 as rbac;
    pub(crate) use k8s_openapi::api::storage::v1 as storage;
    #[cfg(test)]
    pub(crate) use k8s_openapi::apimachinery::pkg::apis::meta::v1 as meta;
}
