// More failures of a Rust service.
use std::cell::RefCell;

#[inline(never)] fn cut_name(run: usize) { println!("{}", &"größe"[..3 + run / 2]); } // BUG(cut_name, panic) message: is not a char boundary
#[inline(never)] fn update_cart() { let cart = RefCell::new(1); let _read = cart.borrow(); *cart.borrow_mut() = 2; } // BUG(update_cart, panic) message: already borrowed
#[inline(never)] fn await_reply() { let (_, mut reply) = tokio::sync::oneshot::channel::<u8>(); reply.try_recv().unwrap(); } // BUG(await_reply, panic) message: value: Closed
#[inline(never)] fn reject_job(run: usize) { std::panic::panic_any(format!("job {} was rejected", run)); } // BUG(reject_job, panic) message: was rejected
#[inline(never)] fn read_device(run: usize) { println!("{}", unsafe { ((0x1234_5678_0000 + run) as *const u8).read_volatile() }); } // BUG(read_device, access)

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let run = args[2].parse().unwrap();
    match args[1].as_str() {
        "cut_name" => cut_name(run),
        "update_cart" => update_cart(),
        "await_reply" => await_reply(),
        "reject_job" => reject_job(run),
        "read_device" => read_device(run),
        _ => {}
    }
}
