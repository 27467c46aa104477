package pool

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"time"

	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
)

// Packages of Arch and Alpine are tars that describe themselves in a member named .PKGINFO.
//
// Sources: PKGINFO(5) of pacman, and apk-v2(5) and apk-v3(5) of apk-tools.

// adbMagic begins a package in version 3 of Alpine's format.
const adbMagic = "ADB"

func readArch(ctx context.Context, src container.Source, fingerprint io.Writer) (Package, error) {
	if err := sample(src, fingerprint); err != nil { // the signature is another file
		return Package{}, err
	}
	fields, err := readPKGINFO(ctx, src)
	p := describePKGINFO(fields)
	p.FileName = fmt.Sprintf("%s-%s-%s.pkg.tar", fields["pkgname"], withoutEpoch(p.Version), p.Arch)
	return p, err
}

func readAlpine(ctx context.Context, src container.Source, fingerprint io.Writer) (Package, error) {
	if hasMagic(src, adbMagic) {
		return Package{}, errmsg.New(container.ErrUnsupported, remedy.Say("unpack it with `apk extract`, and push the files"),
			"version 3 of the apk format is not supported")
	}
	fields, err := readPKGINFO(ctx, src)
	if err != nil {
		return Package{}, err
	}
	p := describePKGINFO(fields)
	p.FileName = fmt.Sprintf("%s-%s.apk", fields["pkgname"], p.Version)
	if fields["datahash"] == "" {
		return p, sample(src, fingerprint)
	}
	_, err = fmt.Fprintln(fingerprint, p.FileName, fields["datahash"]) // signing changes the start of the file
	return p, err
}

func readPKGINFO(ctx context.Context, src container.Source) (map[string]string, error) {
	text, err := readMember(ctx, src, func(path string) bool { return path == ".PKGINFO" })
	return parseFields(text, "="), err
}

func describePKGINFO(fields map[string]string) Package {
	seconds, _ := strconv.ParseInt(fields["builddate"], 10, 64)
	return Package{
		Source: cmp.Or(fields["pkgbase"], fields["origin"], fields["pkgname"]), Version: fields["pkgver"], Arch: fields["arch"],
		Built: realDate(time.Unix(seconds, 0)),
	}
}
