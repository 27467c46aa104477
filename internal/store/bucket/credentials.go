package bucket

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"
	"unicode"

	"symkeep/internal/errmsg"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/textfile"
)

const maxCredentials = 64 << 10

// secrets are the values of a credentials file.
type secrets struct {
	id, key, token  string // S3
	accountKey, sas string // Azure
	origins         string // that may get the SAS token, as SCHEME://HOST:PORT with spaces between them
}

// expiry returns when the SAS token expires, or the zero time. A user delegation SAS also expires with its signing key (ske).
func (s secrets) expiry() time.Time {
	sas, _ := url.ParseQuery(s.sas)
	token, key := parseSASTime(sas.Get("se")), parseSASTime(sas.Get("ske"))
	keyExpiresFirst := !key.IsZero() && key.Before(token)
	if token.IsZero() || keyExpiresFirst {
		return key
	}
	return token
}

// parseSASTime accepts the formats in "Formatting DateTime values" in the REST reference. It returns the zero time for others.
func parseSASTime(text string) time.Time {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", "2006-01-02T15:04:05", "2006-01-02T15:04", time.DateOnly} {
		if t, err := time.Parse(layout, text); err == nil {
			return t.UTC()
		}
	}
	return time.Time{}
}

// A credentialsFile reads its file again when the file has changed, so that operators can replace keys without a restart.
type credentialsFile struct {
	path   string
	azure  bool
	latest atomic.Pointer[fileVersion]
}

type fileVersion struct {
	info os.FileInfo
	secrets
}

func (c *credentialsFile) load() (secrets, error) {
	s, err := c.read()
	if err != nil {
		return s, &failure{kind: ErrRefused, text: "bucket credentials file: " + err.Error(), advice: errmsg.RemedyOf(err).Text}
	}
	return s, nil
}

func (c *credentialsFile) read() (secrets, error) {
	info, err := os.Stat(c.path)
	if err != nil {
		return secrets{}, err
	}
	if old := c.latest.Load(); old != nil {
		same := os.SameFile(info, old.info) && info.ModTime().Equal(old.info.ModTime()) && info.Size() == old.info.Size()
		if same || !info.Mode().IsRegular() { // a pipe can be read only once
			return old.secrets, nil
		}
	}
	text, err := readText(c.path, maxCredentials)
	if err != nil {
		return secrets{}, err
	}
	s, err := parseCredentials(string(text), c.azure)
	if err != nil {
		return s, fmt.Errorf("%s: %w", c.path, err)
	}
	c.latest.Store(&fileVersion{info, s})
	return s, nil
}

// redact removes the secrets from a text of the server, which may quote the request.
func (c *credentialsFile) redact(text string) string {
	s := c.latest.Load()
	if s == nil { // a role
		return webToken().ReplaceAllString(text, "***")
	}
	sas, _ := url.ParseQuery(s.sas)
	for _, secret := range []string{s.key, s.token, s.accountKey, sas.Get("sig"), s.id} {
		if secret != "" {
			text = strings.NewReplacer(secret, "***", url.QueryEscape(secret), "***").Replace(text)
		}
	}
	return text
}

func readText(path string, limit int) ([]byte, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(textfile.NewReader(f), int64(limit)+1))
	if len(text) > limit {
		return nil, fmt.Errorf("%s: larger than %d KiB, expected a small text file", path, limit>>10)
	}
	return text, err
}

var (
	// assignment matches a name and its value in an INI file, a shell script, YAML or JSON.
	assignment = lazyre.New(`(\w+)"?\s*[=:]\s*(?:"([^"]*)"|'([^']*)'|(\S+))`)
	// azureKey and azureSAS match their value alone, after a name, in a URL, or in a connection string.
	azureKey  = lazyre.New(`(?i)(?:key"?\s*[=:]\s*["']?\s*([a-z0-9+/]+=*)|^([a-z0-9+/]{86}==))(?:["';\s]|$)`)
	azureSAS  = lazyre.New(`\b[a-z]{2,6}=[\w%:.,+/-]+=*(?:&[a-z]+=[\w%:.,+/=-]*)+`)
	webToken  = lazyre.New(`eyJ[\w.-]+`)
	urlOrigin = lazyre.New(`https?://[^\s/?;,"']+`)
)

// parseCredentials reads the forms that the consoles and tools of the services write. Errors never quote the text.
func parseCredentials(text string, azure bool) (secrets, error) {
	lines, err := profileLines(strings.Map(plainSpace, text))
	if err != nil {
		return secrets{}, err
	}
	if azure {
		return parseAzureCredentials(lines)
	}
	return parseS3Credentials(lines)
}

// plainSpace replaces the no-break and invisible spaces that come with a copy from a web page.
func plainSpace(r rune) rune {
	if unicode.In(r, unicode.Zs, unicode.Cf) {
		return ' '
	}
	return r
}

// profileLines returns the lines of the only profile or of the profile "default", without comments.
func profileLines(text string) ([]string, error) {
	profiles, name, last := map[string][]string{}, "default", ""
	for line := range strings.Lines(strings.ReplaceAll(text, "\r", "\n")) {
		switch line = strings.TrimSpace(line); {
		case line == "" || line[0] == '#' || line[0] == ';':
		case line[0] == '[':
			name, _, _ = strings.Cut(line[1:], "]")
		default:
			profiles[name], last = append(profiles[name], line), name
		}
	}
	if len(profiles) <= 1 {
		return profiles[last], nil
	}
	if lines, ok := profiles["default"]; ok {
		return lines, nil
	}
	return nil, fmt.Errorf("found %d profiles, expected only one, or one named [default]", len(profiles))
}

func parseS3Credentials(lines []string) (s secrets, err error) {
	if len(lines) == 2 && strings.EqualFold(lines[0], "Access key ID,Secret access key") { // the download of the AWS console
		s.id, s.key, _ = strings.Cut(lines[1], ",")
	}
	for _, line := range lines {
		for _, m := range assignment().FindAllStringSubmatch(strings.TrimPrefix(strings.TrimPrefix(line, "$env:"), "$Env:"), -1) {
			value := m[2] + m[3] + m[4]
			switch strings.TrimPrefix(strings.ReplaceAll(strings.ToLower(m[1]), "_", ""), "aws") {
			case "accesskeyid", "accesskey":
				s.id = value
			case "secretaccesskey", "secretkey":
				s.key = value
			case "sessiontoken":
				s.token = value
			}
		}
	}
	s.id, s.key, s.token = strings.TrimSpace(s.id), strings.TrimSpace(s.key), strings.TrimSpace(s.token)
	if s.id == "" || s.key == "" {
		return secrets{}, errors.New(`the S3 access key is missing or incomplete: expected the lines "aws_access_key_id = ID" and "aws_secret_access_key = SECRET"`)
	}
	return s, nil
}

func parseAzureCredentials(lines []string) (secrets, error) {
	for _, line := range lines {
		// Some tools do not escape the plus signs of the signature.
		if sas, err := url.ParseQuery(strings.ReplaceAll(azureSAS().FindString(line), "+", "%2B")); err == nil && sas.Get("sig") != "" {
			origins := urlOrigin().FindAllString(strings.ToLower(strings.Join(lines, " ")), -1)
			return secrets{sas: sas.Encode(), origins: strings.Join(origins, " ")}, nil
		}
		if m := azureKey().FindStringSubmatch(line); m != nil && !strings.Contains(strings.ToLower(line), "secret_access_key") {
			if _, err := base64.StdEncoding.DecodeString(m[1] + m[2]); err == nil {
				return secrets{accountKey: m[1] + m[2]}, nil
			}
		}
	}
	return secrets{}, errors.New(`no Azure credentials found: expected a SAS token, a SAS URL, a connection string, or the line "AccountKey=KEY"`)
}
