package dumps_test

import (
	"bytes"
	"encoding/binary"
	"errors"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/symfiletest"
)

// dumpWithThread returns a minidump of x64 with one module, and one thread whose stack lies at 0x7000.
func dumpWithThread(stack string) []byte {
	le := binary.LittleEndian
	b := symfiletest.Minidump{Platform: symfiletest.PlatformLinux, Modules: []symfiletest.MinidumpModule{
		{Name: "/bin/app", Record: symfiletest.BuildIDRecord("a build id of 20 byt")}}}.Bytes()
	context, thread := make([]byte, 1232), make([]byte, 48)
	le.PutUint32(context[48:], 0x10001f)
	le.PutUint64(context[152:], 0x7000)
	le.PutUint64(thread[24:], 0x7000)
	for i, part := range [][]byte{[]byte(stack), context} {
		le.PutUint32(thread[32+8*i:], uint32(len(part)))
		le.PutUint32(thread[36+8*i:], uint32(len(b)))
		b = append(b, part...)
	}
	directory := le.AppendUint32(le.AppendUint32(le.AppendUint32(slices.Clone(b[32:56]), 3), 4+48), uint32(len(b)))
	b = append(le.AppendUint32(b, 1), thread...)
	le.PutUint32(b[8:], 3)
	le.PutUint32(b[12:], uint32(len(b)))
	return append(b, directory...)
}

// coreWithoutNotes returns a core dump of x64 that ends after its one program header.
func coreWithoutNotes() string {
	b := make([]byte, 64+56)
	for at, v := range map[int]uint32{0: 0x464c457f, 4: 0x010102, 16: 62<<16 | 4, 20: 1, 32: 64, 52: 56<<16 | 64, 56: 1, 64: 4, 72: 120, 96: 4096} {
		binary.LittleEndian.PutUint32(b[at:], v)
	}
	return string(b)
}

func readCrash(b []byte) (api.Crash, error) {
	return dumps.ReadCrash(bytes.NewReader(b), int64(len(b)), "crash", texts.ExactOffsets)
}

func TestReadCrash(t *testing.T) {
	c, err := readCrash(dumpWithThread("the stack"))
	if err != nil || c.System != (api.SystemInfo{OS: "Linux", CPU: "amd64"}) || len(c.Threads) != 1 || len(c.Modules) != 1 {
		t.Fatalf("ReadCrash = %+v, %v, want one thread and one module of Linux", c, err)
	}
	if m := c.Modules[0]; m.Name != "app" || m.Base != 1<<32 || len(m.Keys) != 3 {
		t.Errorf("module = %+v, want app with its base and keys", m)
	}
	if th := c.Threads[0]; string(th.Stack) != "the stack" || th.StackAt != 0x7000 || th.Registers["rsp"] != 0x7000 || th.Cut {
		t.Errorf("thread = %+v, want its whole stack", th)
	}
	if c, err := readCrash(dumpWithThread(strings.Repeat("x", 3<<20))); err != nil || len(c.Threads[0].Stack) != 2<<20 || !c.Threads[0].Cut {
		t.Errorf("ReadCrash of a long stack: %v, want it cut", err)
	}
	if _, err := readCrash(symfiletest.Minidump{}.Bytes()); err == nil || errors.Is(err, texts.ErrNoFrames) {
		t.Errorf("ReadCrash of a dump without threads: %v, want an error about the dump", err)
	}
	if _, err := readCrash([]byte("\x7fELF\x02\x01\x01" + strings.Repeat("\x00", 9) + "\x04\x00")); err == nil || !strings.Contains(err.Error(), "core dump is truncated") {
		t.Errorf("ReadCrash of the start of a core dump: %v, want an error about the dump", err)
	}
}

func TestReadCrashNamesOtherFiles(t *testing.T) {
	for _, tt := range []struct {
		file, want string
		noFrames   bool
	}{
		{"", "the file is empty", true},
		{string(symfiletest.PE{}.Bytes()), "the file is a binary or symbol file", true},
		{"PK\x05\x06" + strings.Repeat("\x00", 18), "the file is an archive", true},
		{"\x04\x22\x4d\x18\x64\x40", "the file is compressed", false},
		{"MDMP\x93\xa7", "header at 0x0: found the end at 6, expected 32 bytes: corrupt minidump; copy it again", false},
		{coreWithoutNotes(), "the core dump is truncated or corrupt: note segment", false},
		{"PAGEDU64\x0f\x00", "header at 0x0: found the end", false},
		{"USERDU64\x0a\x00", "the legacy `.dump /f` format", false},
	} {
		if _, err := readCrash([]byte(tt.file)); err == nil || !strings.HasPrefix(errmsg.Line(err), "crash: "+tt.want) || errors.Is(err, texts.ErrNoFrames) != tt.noFrames {
			t.Errorf("ReadCrash(%.10q): %v, want %q", tt.file, err, tt.want)
		}
	}
}

// FuzzReadCrash expects that nodes accept every crash.
func FuzzReadCrash(f *testing.F) {
	f.Add(dumpWithThread("the stack"))
	f.Add([]byte("#0 0x55d1c0a (/opt/app+0x1234) (BuildId: 0123456789abcdef)\n./app(main+0x1a) [0x55d1c0a]\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		if c, err := readCrash(b); err == nil {
			if err := c.Validate(); err != nil {
				t.Fatal(err)
			}
		}
	})
}

// TestUnread expects that the name of a file never decides anything, even if it reads like a message.
func TestUnread(t *testing.T) {
	name := dumps.ErrLongText.Error()
	_, err := dumps.ReadCrash(strings.NewReader("USERDUMP"), 8, name, texts.ExactOffsets)
	got := dumps.Unread(err)
	if got.NoCrash != "the legacy `.dump /f` format is not supported" || got.CrashRemedy.IsZero() || got.Other || got.TooLong {
		t.Errorf("Unread(%v) = %+v, want the text without the name, and a remedy", err, got)
	}
	if got := dumps.Unread(dumps.ErrLongText); !got.Other || !got.TooLong {
		t.Errorf("Unread(ErrLongText) = %+v, want another kind of file that is too long", got)
	}
}
