#[inline(never)]
fn price(item: *const i32) -> i32 {
    let item = std::hint::black_box(item);
    unsafe { *item } // crash
}

fn main() {
    let item = macros::unmapped_address!() as *const i32;
    let total = price(item); // caller
    println!("{total}");
}
