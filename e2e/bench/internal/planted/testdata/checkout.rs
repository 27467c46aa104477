// A Rust service on tokio, built with panic=abort.
use std::collections::HashMap;
use tokio::runtime::{Builder, Runtime};

fn runtime() -> Runtime { Builder::new_multi_thread().worker_threads(1).build().unwrap() }
fn spawn(task: impl std::future::Future<Output = ()> + Send + 'static) { let r = runtime(); r.block_on(r.spawn(task)).unwrap(); }

async fn charge_card(run: usize) { panic!("no card {}", 4711 + run / 2); } // BUG(charge_card, panic) message: no card 4711
async fn pick_item(run: usize) { println!("{}", vec![1, 2][run + 5]); } // BUG(pick_item, panic) message: the len is 2
async fn parse_count() { "many".parse::<u32>().expect("bad count"); } // BUG(parse_count, panic) message: bad count: ParseIntError
async fn block_inside() { runtime().block_on(async {}); } // BUG(block_inside, panic) message: Cannot start a runtime
#[inline(never)] fn open_queue(run: usize) { tokio::sync::mpsc::channel::<u8>(run / 2); } // BUG(open_queue, panic) message: mpsc bounded channel requires buffer > 0
#[inline(never)] fn spawn_outside() { tokio::spawn(async {}); } // BUG(spawn_outside, panic) message: there is no reactor running
#[inline(never)] fn check_total(run: usize) { assert_eq!(run, 9, "wrong total"); } // BUG(check_total, panic) message: wrong total
#[inline(never)] fn find_user(run: usize) { HashMap::<usize, u8>::new().get(&run).unwrap(); } // BUG(find_user, panic) message: called `Option::unwrap()` on a `None` value

fn main() {
    let args: Vec<String> = std::env::args().collect();
    let run = args[2].parse().unwrap();
    match args[1].as_str() {
        "charge_card" => spawn(charge_card(run)),
        "pick_item" => spawn(pick_item(run)),
        "parse_count" => runtime().block_on(parse_count()),
        "block_inside" => spawn(block_inside()),
        "open_queue" => open_queue(run),
        "spawn_outside" => spawn_outside(),
        "check_total" => check_total(run),
        "find_user" => find_user(run),
        _ => {}
    }
}
