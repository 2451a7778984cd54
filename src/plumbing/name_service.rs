//! Keeps the static C library from loading the name service modules of the machine.
//!
//! Modules such as `myhostname`, `mdns4_minimal` and `systemd` bring the machine's own glibc into the process, which crashes if that has
//! another version. Since glibc 2.34, `files` and `dns` are built in. They are also all that a released `kubectl` uses.

/// Takes host names only from `/etc/hosts` and DNS, and users only from `/etc/passwd`. Call it before any other thread starts.
#[cfg(all(target_os = "linux", target_env = "gnu", target_feature = "crt-static"))]
#[expect(unsafe_code, reason = "no crate wraps this function of glibc")]
pub(crate) fn use_only_built_in_modules() {
    use std::ffi::{c_char, c_int};

    unsafe extern "C" {
        /// It is declared in `nss.h`, and overrides a line of `/etc/nsswitch.conf`.
        fn __nss_configure_lookup(database: *const c_char, modules: *const c_char) -> c_int;
    }
    // Without HOME, the standard library looks the user up to find the kubeconfig.
    for (database, modules) in [(c"hosts", c"files dns"), (c"passwd", c"files")] {
        // SAFETY: both are constant C strings, and no other thread looks a name up yet. It fails only for an unknown database.
        unsafe { __nss_configure_lookup(database.as_ptr(), modules.as_ptr()) };
    }
}

/// A program that is linked dynamically can use the modules of its machine.
#[cfg(not(all(target_os = "linux", target_env = "gnu", target_feature = "crt-static")))]
pub(crate) const fn use_only_built_in_modules() {}
