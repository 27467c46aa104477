package nuget

import (
	"bytes"
	"context"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/charmap"
	"golang.org/x/text/encoding/htmlindex"
	"golang.org/x/text/encoding/unicode/utf32"

	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/files/container"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/textfile"
)

const (
	maxSpec  = 1 << 20 // bytes of a .nuspec in which the id and the version must be
	maxDepth = 32      // of its elements
)

// A spec is what the .nuspec says about a package: https://learn.microsoft.com/nuget/reference/nuspec.
type spec struct{ id, version string }

// findSpec reads the .nuspec in the top folder of a package. If the package is at fault, the error wraps catalog.ErrInvalid.
func findSpec(ctx context.Context, archive *io.SectionReader) (spec, error) {
	var name string
	var text []byte
	found := errors.New("found")
	src := container.Source{ReaderAt: archive, Size: archive.Size(), Name: "package.nupkg"}
	err := container.Walk(ctx, src, container.NewBudget(container.DefaultLimits(), src.Size), func(m container.Member) (err error) {
		if m.Reader == nil || strings.Contains(m.Path, "/") || !strings.HasSuffix(strings.ToLower(m.Path), ".nuspec") {
			return nil
		}
		if text, err = io.ReadAll(io.LimitReader(m.Reader, maxSpec)); err != nil {
			return err
		}
		name = m.Path
		return found
	})
	switch {
	case err == nil:
		return spec{}, errmsg.New(catalog.ErrInvalid, remedy.Say("create the package with `dotnet pack`"),
			"the package has no .nuspec file in its root directory")
	case container.Faulty(err):
		return spec{}, errmsg.New(catalog.ErrInvalid, remedy.Say("rebuild it"), "cannot read the package: %v", err)
	case !errors.Is(err, found):
		return spec{}, err
	}
	s, err := parseSpec(text)
	if err != nil {
		return spec{}, errmsg.Errorf(catalog.ErrInvalid, "%.80q: %.300v", name, err)
	}
	return s, nil
}

// parseSpec returns package/metadata/id and package/metadata/version, in any namespace.
func parseSpec(raw []byte) (s spec, err error) {
	d := xml.NewDecoder(bytes.NewReader(toUTF8(raw)))
	d.CharsetReader = func(_ string, decoded io.Reader) (io.Reader, error) { return decoded, nil }
	var path []string
	var text strings.Builder
	for s.id == "" || s.version == "" {
		token, err := d.Token()
		if errors.Is(err, io.EOF) {
			return spec{}, fmt.Errorf("<package><metadata> must contain an ID and a version, but the ID is %.80q and the version is %.80q", s.id, s.version)
		} else if err != nil {
			return spec{}, err
		}
		switch token := token.(type) {
		case xml.StartElement:
			if path = append(path, token.Name.Local); len(path) > maxDepth {
				return spec{}, fmt.Errorf("elements are nested more than %d levels deep", maxDepth)
			}
			text.Reset()
		case xml.CharData:
			text.Write(token)
		case xml.EndElement:
			if len(path) == 3 && path[0] == "package" && path[1] == "metadata" {
				s.set(path[2], strings.TrimSpace(text.String()))
			}
			path = path[:len(path)-1]
		}
	}
	return s, s.check()
}

func (s *spec) set(element, value string) {
	switch element {
	case "id":
		s.id = value
	case "version":
		s.version = value
	}
}

var (
	idForm      = lazyre.New(`^[\pL\pM\pN_][\pL\pM\pN_.-]*$`)
	versionForm = lazyre.New(`^[0-9][0-9A-Za-z.+-]*$`)
)

// check returns an error unless the id and the version can be a part of a file name.
func (s spec) check() error {
	const maxID, maxVersion = 128, 118 // bytes; with the extension, they fit into a name of 255 bytes
	if len(s.id) > maxID || !idForm().MatchString(s.id) {
		return fmt.Errorf("invalid ID %.80q: expected up to %d letters, digits, dots, hyphens and underscores", s.id, maxID)
	}
	if len(s.version) > maxVersion || !versionForm().MatchString(s.version) {
		return fmt.Errorf("invalid version %.80q: expected a version such as 1.2.3 or 1.2.3-beta.1, with at most %d characters", s.version, maxVersion)
	}
	return nil
}

var declaredEncoding = lazyre.New(`^\s*<\?xml[^>]*encoding\s*=\s*["']([^"']+)`)

// toUTF8 decodes a document. The bytes have priority over the declaration, because editors change the encoding and leave the
// declaration as it is.
func toUTF8(raw []byte) []byte {
	var enc encoding.Encoding = charmap.Windows1252
	switch head := string(raw[:min(len(raw), 4)]); head {
	case "\xff\xfe\x00\x00", "<\x00\x00\x00":
		enc = utf32.UTF32(utf32.LittleEndian, utf32.UseBOM)
	case "\x00\x00\xfe\xff", "\x00\x00\x00<":
		enc = utf32.UTF32(utf32.BigEndian, utf32.UseBOM)
	default:
		raw, _ = io.ReadAll(textfile.NewReader(bytes.NewReader(raw))) // memory has no errors
		if utf8.Valid(raw) {
			return raw
		}
		if m := declaredEncoding().FindSubmatch(raw); m != nil && !bytes.HasPrefix(bytes.ToLower(m[1]), []byte("utf")) {
			if declared, err := htmlindex.Get(string(m[1])); err == nil {
				enc = declared
			}
		}
	}
	text, _ := enc.NewDecoder().Bytes(raw) // decoders replace invalid bytes
	return text
}
