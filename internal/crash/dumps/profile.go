package dumps

import (
	"cmp"
	"errors"
	"io"

	"symkeep/internal/crash/loaded"
	"symkeep/internal/crash/profiles"
	"symkeep/internal/symid"
)

func isProfile(r io.ReaderAt, size int64) bool {
	format, _, _ := profiles.Read(r, size) // a corrupt profile is no crash either
	return format != 0
}

// profileSubject returns the modules that a profile references. For any other file, the result's Profile field is 0.
func profileSubject(r io.ReaderAt, size int64) (Subject, error) {
	format, mappings, err := profiles.Read(r, size)
	if format != 0 && err == nil && len(mappings) == 0 {
		err = errors.New("the profile does not reference any executables or libraries")
	}
	var ms []loaded.Module
	for _, from := range mappings {
		m := loaded.Module{Name: cmp.Or(symid.BaseName(from.Path), from.ID.String()), Path: from.Path}
		m.Vendor = loaded.IsVendorPath(from.Path) || from.Path == profiles.Kernel
		m.AddBuildID(from.ID)
		if len(m.Keys) == 0 {
			m.Problem = "the profile does not include the module's build ID"
			if format == profiles.Perf {
				m.Problem += ": link with --build-id, and record with --buildid-mmap"
			}
		}
		if !loaded.VDSO[m.Name] {
			ms = append(ms, m)
		}
	}
	s := modulesSubject(ms)
	s.Profile = format
	return s, err
}
