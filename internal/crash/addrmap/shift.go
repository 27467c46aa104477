package addrmap

// BaseShift converts between two copies of a non-PIE executable. Their code has the same absolute addresses, but their bases may
// differ, because patchelf makes room by adding pages in front of the first segment. The result, modulo 2^64, has to be added to an
// offset from the base from to get the offset from the base to.
//
// It is 0 if added pages do not explain the difference: some crash reports have no base or only a load bias, and kernels relocate
// themselves.
func BaseShift(from, to uint64) uint64 {
	const pageSize, maxAdded, kernelStart = 4 << 10, 64 << 20, 1 << 31
	low, high := min(from, to), max(from, to)
	if low == 0 || high >= kernelStart || high-low > maxAdded || (high-low)%pageSize != 0 {
		return 0
	}
	return from - to
}
