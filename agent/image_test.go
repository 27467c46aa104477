package agent

import (
	"strings"
	"testing"

	"symkeep/internal/catalog"
	"symkeep/internal/files/extract"
)

type imageEvents []Event

func (e *imageEvents) Report(event Event) { *e = append(*e, event) }

const testImage = "app.tar/"

func ownFile(path string) extract.File {
	return extract.File{Image: testImage, Path: testImage + path}
}

func knownFile(name, systemPackage string) extract.File {
	f := ownFile(catalog.SystemDir + "/usr/lib/" + name)
	f.SystemPackage = systemPackage
	return f
}

func guessedFile(name string) extract.File {
	return ownFile(catalog.GuessedSystemDir + "/usr/lib/" + name)
}

func TestImageSummary(t *testing.T) {
	for _, tt := range []struct {
		name        string
		files       []extract.File
		systemFiles int
		says        []string
		omits       string
	}{
		{
			"each package counts once", []extract.File{knownFile("libz.so", "zlib"), knownFile("libc.so", "libc6"), knownFile("libm.so", "libc6")},
			3, []string{"3 system files", "2 packages", "(libc6, zlib)"}, "your own",
		},
		{
			"a guess is marked", []extract.File{guessedFile("libz.so"), guessedFile("libc.so")},
			2, []string{"2 system files, guessed", "(libc.so, libz.so)"}, "distribution",
		},
		{
			"own files have their paths in the image", []extract.File{ownFile("usr/lib/b.so"), ownFile("opt/a"), knownFile("libc.so", "libc6")},
			1, []string{"1 system file from", "2 files of your own (opt/a, usr/lib/b.so)"}, "guessed",
		},
		{
			"only own files", []extract.File{ownFile("app")},
			0, []string{"no system files", "1 file of your own (app)"}, "guessed",
		},
		{
			"a long list is shortened after sorting", []extract.File{ownFile("e"), ownFile("d"), ownFile("c"), ownFile("b"), ownFile("a")},
			0, []string{"5 files of your own (a, b, c and 2 more)"}, "guessed",
		},
	} {
		e := imageEvent(testImage, tt.files)
		if e.Event != EventImage || e.Path != testImage || e.Files != tt.systemFiles || strings.Contains(e.Message, tt.omits) {
			t.Errorf("%s: event = %+v, want %d system files and no %q", tt.name, e, tt.systemFiles, tt.omits)
		}
		for _, want := range tt.says {
			if !strings.Contains(e.Message, want) {
				t.Errorf("%s: the message %q lacks %q", tt.name, e.Message, want)
			}
		}
	}
}

// TestReportImages expects one event for each image in the order of their names, without ignored files and other members.
func TestReportImages(t *testing.T) {
	var got imageEvents
	reportImages([]extract.File{
		{Image: "b/", Path: "b/libc.so", SystemPackage: "libc6"},
		{Image: "a/", Path: "a/app"},
		{Image: "b/", Path: "b/libm.so", SystemPackage: "libc6"},
		{Image: "b/", Path: "b/libz.so", SystemPackage: "zlib", Ignored: true},
		{Image: "c/", Path: "c/README", Ignored: true},
		{Path: "beside.pdb"},
	}, &got)
	if len(got) != 2 || got[0].Path != "a/" || got[0].Files != 0 || got[1].Path != "b/" || got[1].Files != 2 {
		t.Errorf("events = %+v, want a/ without system files, and b/ with 2", got)
	}
}
