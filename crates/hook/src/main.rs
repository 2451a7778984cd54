//! The program guardian-hook: only its entry point, with or without the standard library. The rest is in the library.
#![cfg_attr(feature = "freestanding", no_std, no_main)]

#[cfg(feature = "freestanding")]
mod freestanding;

/// The ordinary form, for tests and lints.
#[cfg(all(not(feature = "freestanding"), target_os = "linux"))]
fn main() -> std::process::ExitCode {
    use std::os::unix::ffi::OsStringExt;

    let args: Vec<_> = std::env::args_os().map(OsStringExt::into_vec).collect();
    let env = std::env::vars_os().map(|(name, value)| (name.into_vec(), value.into_vec()));
    guardian_hook::runner::main(&args, &env.collect()).into()
}

/// The runner works only in Linux containers. This form lets the workspace compile on a Mac.
#[cfg(not(target_os = "linux"))]
fn main() -> Result<(), &'static str> {
    Err("guardian-hook runs only on Linux")
}
