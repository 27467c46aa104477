package pool

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"symkeep/internal/files/container"
)

// An ipk has the members of a deb. Yocto puts them into an ar archive, and OpenWrt into a compressed tar.

const arMagic = "!<arch>\n"

func readIpk(ctx context.Context, ipk container.Source, fingerprint io.Writer) (Package, error) {
	fmt.Fprintln(fingerprint, "ipk") // a deb with the same bytes is another package
	read := readTarControl
	if hasMagic(ipk, arMagic) {
		read = readDebControl
	}
	fields, built, err := read(ctx, ipk, fingerprint)
	if err != nil {
		return Package{}, err
	}
	if strings.HasSuffix(fields["source"], ".bb") { // the file of a recipe
		delete(fields, "source")
	}
	fields["source"] = cmp.Or(fields["oe"], fields["sourcename"], fields["source"])
	return describeControl(fields, built, "ipk"), nil
}

// readTarControl is readDebControl for the form that OpenWrt uses.
func readTarControl(ctx context.Context, ipk container.Source, fingerprint io.Writer) (map[string]string, time.Time, error) {
	archive, err := readMember(ctx, ipk, func(path string) bool { return strings.HasPrefix(path, "control.tar") })
	if err := cmp.Or(err, sample(ipk, fingerprint)); err != nil {
		return nil, time.Time{}, err
	}
	fields, err := readControl(ctx, container.Source{ReaderAt: bytes.NewReader(archive), Size: int64(len(archive)), Name: "control.tar.gz"})
	seconds, _ := strconv.ParseInt(fields["sourcedateepoch"], 10, 64)
	return fields, time.Unix(seconds, 0), err
}
