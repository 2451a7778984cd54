//! Any text as a policy, together with a script: it is either accepted, or rejected with errors that can be displayed.
#![no_main]

use std::collections::BTreeMap;

use libfuzzer_sys::fuzz_target;

fuzz_target!(|data: &[u8]| {
    let Ok(text) = std::str::from_utf8(data) else { return };
    // The script follows after a line of dashes.
    let (text, script) = text.split_once("\n-----\n").unwrap_or((text, "#!/bin/sh\ntrue\n"));
    let map = BTreeMap::from([("policy.yaml".to_owned(), text.to_owned()), ("rejoin.sh".to_owned(), script.to_owned())]);
    match guardian_policy::parse("policy", &map) {
        Ok(policy) => {
            assert_eq!(guardian_policy::parse("policy", &map).ok().as_ref(), Some(&policy), "one text, one policy");
            assert!(policy.warnings().all(|warning| !warning.contains('\n')), "each is one line");
        }
        Err(invalid) => assert!(!invalid.to_string().is_empty()),
    }
});
