use proc_macro::TokenStream;

#[proc_macro]
pub fn unmapped_address(_: TokenStream) -> TokenStream {
    "8usize".parse().unwrap()
}
