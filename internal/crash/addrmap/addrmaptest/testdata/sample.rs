// A program with closures, traits and generic functions.
use std::collections::BTreeMap;

trait Weight {
    fn weight(&self) -> usize;
}

impl Weight for String {
    fn weight(&self) -> usize {
        self.chars().filter(|c| c.is_alphabetic()).count()
    }
}

fn main() {
    let mut counts = BTreeMap::new();
    for word in std::env::args() {
        *counts.entry(word.to_lowercase()).or_insert(0) += word.weight();
    }
    let mut ranked: Vec<_> = counts.into_iter().collect();
    ranked.sort_by_key(|(_, count)| *count);
    println!("{:?}", std::thread::spawn(move || ranked).join());
}
