// Ends in the way that its argument names. causes_runtimes_test.go lists the expected causes.
use std::panic;

#[inline(never)]
fn pay(card: usize) { panic!("no card {}", card); }

extern "C" fn callback(card: usize) { pay(card); }

fn main() {
    let card = 4709 + std::env::args().count();
    if cfg!(panic = "unwind") {
        let _ = panic::catch_unwind(|| panic!("harmless timeout {}", card));
    }
    match std::env::args().nth(1).unwrap().as_str() {
        "abort" => std::process::abort(),
        "null" => unsafe { (8 as *mut u8).write_volatile(1) },
        "hook" => panic::set_hook(Box::new(|_| std::process::abort())),
        "callback" => callback(card),
        "constant" => {
            panic::set_hook(Box::new(|_| std::process::abort()));
            panic!("a constant");
        }
        _ => {}
    }
    pay(card);
}
