package addrmap

// A decoder reads the numbers of a page or directory. After a malformed number it returns zeros, so callers test failed once.
type decoder struct {
	data   string
	read   int
	failed bool
}

// number reads an unsigned LEB128.
func (d *decoder) number() uint64 {
	var n uint64
	for shift := 0; d.read < len(d.data) && shift < 64; shift += 7 {
		b := d.data[d.read]
		d.read++
		if n |= uint64(b&0x7f) << (shift & 63); b < 0x80 {
			return n
		}
	}
	d.fail()
	return 0
}

// signed reads a number in zigzag form.
func (d *decoder) signed() int64 {
	n := d.number()
	return int64(n>>1) ^ -int64(n&1)
}

// count reads the number of the items that follow, each of which has at least one byte.
func (d *decoder) count() int {
	n := d.number()
	if n > uint64(d.left()) {
		d.fail()
		return 0
	}
	return int(n)
}

// left returns the number of bytes that are not read yet.
func (d *decoder) left() int { return len(d.data) - d.read }

func (d *decoder) fail() { d.read, d.failed = len(d.data), true }
