fn main() {
    println!("cargo:rustc-link-arg=-Wl,--build-id");
}
