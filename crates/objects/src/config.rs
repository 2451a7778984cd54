//! ConfigMaps and Secrets.

use crate::Texts;

models! {
    /// A ConfigMap.
    ConfigMap like core::ConfigMap {
        data, data_mut: Texts = "/data";
        binary_data, binary_data_mut: Texts = "/binaryData";
    }

    /// A Secret.
    Secret like core::Secret {
        secret_type, secret_type_mut: &str = "/type";
        data, data_mut: Texts = "/data";
        string_data: Texts = "/stringData";
    }
}

kind!(ConfigMap like core::ConfigMap);
kind!(Secret like core::Secret);

impl ConfigMap {
    /// The text of one key, without a copy of the others.
    pub fn value(&self, key: &str) -> Option<&str> {
        self.0.get("data")?.get(key)?.as_str()
    }
}
