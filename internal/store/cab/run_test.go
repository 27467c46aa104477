package cab_test

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"symkeep/internal/store/cab"
)

// TestRuns checks that the runs of a file add up to its body, its gzip member and its raw bytes.
func TestRuns(t *testing.T) {
	data := slices.Concat(make([]byte, 2*cab.GroupSize), random(2*cab.GroupSize, 1), records(cab.GroupSize+5, 1))
	for _, c := range containers {
		f, info := pack(t, c, cab.Options{}, data, len(data))
		r := mustOpen(t, f)
		var body, gzipped, raw []byte
		in, out := make([]byte, cab.RunRoom), make([]byte, cab.RunRoom)
		for _, run := range r.Runs() {
			packed, err := r.ReadRun(in, run)
			if err != nil {
				t.Fatal(err)
			}
			part, err := r.EncodeRun(out, run, packed)
			if err != nil {
				t.Fatal(err)
			}
			gzipped = append(gzipped, part...)
			for i := run.First; i < run.End; i++ {
				if part, err = r.Inflate(out, run, packed, i); err != nil {
					t.Fatal(err)
				}
				raw = append(raw, part...)
			}
			body = append(body, packed...) // last, to show that the other calls did not change it
		}
		wantBody := f.b[r.Body():]
		if info.Container != cab.Cab {
			wantBody = f.b[:info.EncodedSize]
		}
		decode := gunzip
		if info.Container == cab.Zstd {
			decode = unzstd
		}
		if !bytes.Equal(body, wantBody) || !bytes.Equal(raw, data) || !bytes.Equal(decode(t, gzipped), data) {
			t.Errorf("%s: the runs do not add up to the file", c.want)
		}
		if n := len(r.Runs()); n != 4 {
			t.Errorf("%s: %d runs, want 4: the zeros, each random group, and the records", c.want, n)
		}
		if frame := info.PackedSize - int64(len(body)); frame > cab.MaxFrame(info.RawSize) {
			t.Errorf("%s: the frame has %d bytes, but MaxFrame = %d", c.want, frame, cab.MaxFrame(info.RawSize))
		}
	}
}

// TestRunVerifiesEveryByte changes a file after it was opened.
func TestRunVerifiesEveryByte(t *testing.T) {
	data := records(300, 1)
	buf := make([]byte, cab.RunRoom)
	for _, c := range containers {
		f, _ := pack(t, c, cab.Options{}, data, len(data))
		r := mustOpen(t, f)
		run := r.GroupRun(0)
		for i := range run.Size {
			f.b[int(r.Body())+i] ^= 1
			if _, err := r.ReadRun(buf, run); !errors.Is(err, cab.ErrCorrupt) {
				t.Errorf("%s: ReadRun with byte %d changed = %v, want ErrCorrupt", c.want, i, err)
			}
			f.b[int(r.Body())+i] ^= 1
		}
	}
}
