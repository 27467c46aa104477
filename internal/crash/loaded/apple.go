package loaded

import (
	"encoding/json"
	"slices"
	"strings"

	"symkeep/internal/crash/paste"
	"symkeep/internal/symfile/minidump"
	"symkeep/internal/symid"
	"symkeep/internal/sys/lazyre"
)

// This file finds the images that a process had loaded in a crash report of macOS, iOS and similar systems. It searches
// for single entries and does not need the whole report, because people often copy only a part.
//
// Sources: Apple, "Interpreting the JSON format of a crash report" and "Examining the fields in a
// crash report", section "Binary images".

// An AppleImage is an image that a process had loaded.
type AppleImage struct {
	UUID string `json:"uuid"` // with or without dashes
	Name string `json:"name"` // may be a bundle identifier
	Path string `json:"path"` // may be missing, or lack its first folders
	Arch string `json:"arch"`
	Size uint64 `json:"size"`
}

// maxAppleImages bounds the images of one report. A process has some hundreds.
const maxAppleImages = 100_000

var (
	// textImage is a line such as
	//
	//	0x102b9c000 - 0x102ba7fff +com.example.app (1.2 - 3) <8AFA7EF9-...> /Applications/App.app/Contents/MacOS/App
	textImage = lazyre.New(`0x[0-9a-fA-F]+[ \t]+\p{Pd}[ \t]+(?:0x[0-9a-fA-F]+|\?\?\?)[ \t]+([^<\n]*)<([0-9a-fA-F\p{Pd}]{32,36})>[ \t]*([^\n]*)`)
	// appleArch matches an image name in reports of iOS, which ends with the architecture.
	appleArch = lazyre.New(`^(.+) (arm64\w*|armv\w+|x86_64h?|i386)$`)
)

// AppleImages returns the images in a text. It returns none if the text is not a crash report.
func AppleImages(text string) (images []AppleImage) {
	const key = `"uuid"`
	for n, at := 0, strings.Index(text, key); n < maxAppleImages && at >= 0; n++ {
		if m := jsonImage(text, at); m.UUID != "" && m.Name+m.Path != "" {
			images = append(images, m)
		}
		next := strings.Index(text[at+len(key):], key)
		if next < 0 {
			break
		}
		at += len(key) + next
	}
	for _, m := range textImage().FindAllStringSubmatch(text, maxAppleImages) {
		name, _, _ := strings.Cut(strings.TrimPrefix(m[1], "+"), " (") // remove the version
		image := AppleImage{UUID: paste.PlainDashes(m[2]), Name: strings.TrimSpace(name), Path: paste.TrimMarkup(m[3])}
		if a := appleArch().FindStringSubmatch(image.Name); a != nil {
			image.Name, image.Arch = a[1], a[2]
		}
		images = append(images, image)
	}
	return images
}

// jsonImage decodes the JSON object that has its uuid key at a position, or returns an empty image. The
// object usually starts at the last brace before the key, but a path may contain braces, too.
func jsonImage(text string, at int) (m AppleImage) {
	const most = 4 << 10 // bytes before and after the key
	from, end := max(0, at-most), min(len(text), at+most)
	for range 3 {
		open := strings.LastIndexByte(text[from:at], '{')
		if open < 0 {
			break
		}
		m = AppleImage{}
		if json.NewDecoder(strings.NewReader(text[from+open:end])).Decode(&m) == nil {
			return m
		}
		at = from + open
	}
	return AppleImage{}
}

// AppleModules converts images to modules. Modules of the system are last.
func AppleModules(images []AppleImage) []Module {
	var ms []Module
	for _, from := range images {
		m := Module{Name: symid.BaseName(from.Path), Arch: from.Arch, System: from.OfSystem()}
		if m.Name == "" {
			m.Name = from.Name
		}
		uuid, err := symid.ParseGUID(strings.ReplaceAll(from.UUID, "-", ""))
		if err == nil {
			m.AddUUID(minidump.CodeView{Record: minidump.RSDS, GUID: uuid})
		}
		if len(m.Keys) == 0 {
			m.Problem = "the report does not include the module's UUID"
		}
		ms = append(ms, m)
	}
	slices.SortStableFunc(ms, func(a, b Module) int {
		switch {
		case a.System == b.System:
			return 0
		case b.System:
			return -1
		}
		return 1
	})
	return ms
}

// OfSystem reports whether an image is part of the system or its simulator. Only Apple has its symbols.
func (m AppleImage) OfSystem() bool {
	path := strings.TrimPrefix(m.Path, "/System/Volumes/Data") // this folder also contains applications of the user
	if path == "" {
		return strings.HasPrefix(m.Name, "com.apple.")
	}
	return strings.Contains(path, "/RuntimeRoot/") || slices.ContainsFunc([]string{"/System/", "/usr/lib/", "/usr/libexec/", "/usr/bin/", "/usr/sbin/",
		"/bin/", "/sbin/", "/Library/Apple/", "/private/preboot/", "/Developer/"}, func(folder string) bool { return strings.HasPrefix(path, folder) })
}
