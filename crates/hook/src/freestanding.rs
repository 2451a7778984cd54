//! A process without Rust's standard library: entry point, allocator and panic handler. Linked with a static C library.

#![expect(unsafe_code, reason = "what the standard library would do here is unsafe by nature")]

extern crate alloc;

use alloc::vec::Vec;
use core::alloc::{GlobalAlloc, Layout};
use core::ffi::{CStr, c_char, c_int};
use core::panic::PanicInfo;

use guardian_hook::runner::{self, Environment};

/// The entry point that the C library calls.
///
/// # Safety
/// Both arrays must be those of the process: C strings, terminated by a null pointer.
#[unsafe(no_mangle)]
unsafe extern "C" fn main(_argc: c_int, argv: *const *const c_char, envp: *const *const c_char) -> c_int {
    // SAFETY: it only sets a parameter of the allocator.
    unsafe { libc::mallopt(libc::M_MMAP_THRESHOLD, MAPPED) };
    // SAFETY: guaranteed by the caller, see above.
    let (args, env) = unsafe { (strings(argv), strings(envp)) };
    let variables = env.iter().filter_map(|v| {
        let equals = v.iter().position(|b| *b == b'=')?;
        Some((v.get(..equals)?.to_vec(), v.get(equals + 1..)?.to_vec()))
    });
    runner::main(&args, &variables.collect::<Environment>()).into()
}

/// # Safety
/// `array` must consist of C strings and end with a null pointer.
unsafe fn strings(mut array: *const *const c_char) -> Vec<Vec<u8>> {
    let mut all = Vec::new();
    // SAFETY: the loop stops at the null pointer that ends the array.
    while let Some(text) = unsafe { array.read().as_ref() } {
        // SAFETY: it is not null, so it is a C string, and another element follows because this was not the last.
        unsafe {
            all.push(CStr::from_ptr(text).to_bytes().to_vec());
            array = array.add(1);
        }
    }
    all
}

/// Buffers of at least this many bytes are mapped separately, so that freeing them returns the memory to the kernel: tails, outcomes, and output
/// that waits for a slow reader.
const MAPPED: c_int = 16 * 1024;

/// The heap of the C library. `malloc` aligns to 16 bytes, and nothing here needs more.
struct Heap;

#[global_allocator]
static HEAP: Heap = Heap;

// SAFETY: malloc, realloc and free fulfil the contract for alignments up to 16; larger ones are rejected.
unsafe impl GlobalAlloc for Heap {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if layout.align() > 16 {
            return core::ptr::null_mut();
        }
        // SAFETY: any size is allowed.
        unsafe { libc::malloc(layout.size()).cast() }
    }

    unsafe fn dealloc(&self, pointer: *mut u8, _: Layout) {
        // SAFETY: the pointer comes from malloc or realloc.
        unsafe { libc::free(pointer.cast()) }
    }

    unsafe fn realloc(&self, pointer: *mut u8, _: Layout, size: usize) -> *mut u8 {
        // SAFETY: the pointer comes from malloc or realloc.
        unsafe { libc::realloc(pointer.cast(), size).cast() }
    }
}

#[panic_handler]
fn panic(info: &PanicInfo<'_>) -> ! {
    runner::complain(&alloc::format!("{info}"));
    abort()
}

fn abort() -> ! {
    // SAFETY: it takes no arguments and does not return.
    unsafe { libc::abort() }
}

// Nothing unwinds here (`panic = "abort"`), but the prebuilt `alloc` and the C library refer to these symbols.

#[unsafe(no_mangle)]
extern "C" fn rust_eh_personality() -> ! {
    abort()
}

#[unsafe(no_mangle)]
extern "C" fn _Unwind_Resume() -> ! {
    abort()
}

#[unsafe(no_mangle)]
extern "C" fn __gcc_personality_v0() -> ! {
    abort()
}
