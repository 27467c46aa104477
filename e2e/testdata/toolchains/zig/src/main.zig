const std = @import("std");

pub const std_options: std.Options = .{ .enable_segfault_handler = false };

noinline fn price(item: *const volatile u8) u8 {
    return item.*; // crash
}

pub fn main() u8 {
    return price(@ptrFromInt(8)) +% 1; // caller
}
