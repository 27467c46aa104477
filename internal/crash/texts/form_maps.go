package texts

import "symkeep/internal/crash/loaded"

// The list of mappings of a process of Linux. It has no frames, but the base addresses that other forms lack.
//
// Source: proc_pid_maps(5).

var _ = register(&form{
	recognize: containsAny("-xp ", "r--p "),
	reader:    func(t *crashText) reader { return &mapsReader{t} },
})

type mapsReader struct{ *crashText }

// mapsLine matches a line such as
//
//	55d1c0001000-55d1c0002000 r-xp 00001000 fe:01 131090   /opt/app
var mapsLine = newForm("0 r", `(?:^|\s)(HEX)-(HEX) r[w-][x-][ps] (HEX) HEX:HEX \d+\s*(.*)$`)

func (*mapsReader) frame(string) bool { return false }

func (t *mapsReader) context(line string) bool {
	m := mapsLine.match(line)
	if m != nil && m[4] != "" && (m[4][0] == '/' || loaded.VDSO[m[4]]) {
		t.addMapping(m[4], parseHex(m[1]), parseHex(m[2]), parseHex(m[3]))
	}
	return m != nil
}
