package bucket

import (
	"errors"
	"net/url"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/lazyre"
)

const urlForms = "s3://BUCKET/PREFIX, s3://BUCKET/PREFIX?endpoint=https://HOST, azure://ACCOUNT/CONTAINER/PREFIX or the absolute path of a directory"

var (
	secretPattern   = lazyre.New(`(?i)@|%40|[?&;][^=&]*(sig|key|secret|token|password|credential)[^=&]*=`)
	namePattern     = lazyre.New(`^[A-Za-z0-9][\w.-]{1,61}[A-Za-z0-9]$`)
	accountPattern  = lazyre.New(`^[a-z0-9]{3,24}$`)
	prefixPattern   = lazyre.New(`^(\.?[\w=-][\w.=-]*/)*$`)
	regionPattern   = lazyre.New(`^[\w-]{0,63}$`)
	endpointPattern = lazyre.New(`^https?://([\w.-]+|\[[0-9a-f:]+\])(:\d{1,5})?(/[a-z0-9]+)?$`)
	windowsPattern  = lazyre.New(`^([A-Za-z]:[\\/]|\\\\[^\\/])`)
)

// A URL names a bucket and a prefix in it, or a directory. It contains no secret.
type URL struct {
	dir        string // an absolute path; if it is set, nothing else is
	account    string // of Azure; empty for S3
	name       string // of the bucket or container
	prefix     string // empty, or ends with a slash
	endpoint   string // empty for the service of Amazon or Microsoft
	region     string
	style      string
	encryption encryption
}

// Parse reads a URL of one of these forms, in which the prefix and the options may be left out:
//
//	s3://BUCKET/PREFIX?endpoint=https://HOST:PORT&region=REGION&style=path&sse=aws:kms&kms=KEY
//	azure://ACCOUNT/CONTAINER/PREFIX?endpoint=https://HOST:PORT/ACCOUNT
//
// It also accepts the absolute path of a directory, as Unix or Windows writes it, because the server may run on another system.
//
// Errors quote no part of raw, because it may contain a secret.
func Parse(raw string) (URL, error) {
	if len(raw) > 700 { // a key has at most 1,024 bytes
		return URL{}, errors.New("the bucket URL is longer than 700 bytes")
	}
	if strings.HasPrefix(raw, "/") || windowsPattern().MatchString(raw) {
		return parseDirectory(raw)
	}
	if secretPattern().MatchString(raw) {
		return URL{}, errmsg.New(nil, remedy.Say("move it to the credentials file on each node"), "the bucket URL seems to contain a secret")
	}
	place, query, _ := strings.Cut(strings.TrimSpace(raw), "?")
	scheme, place, _ := strings.Cut(place, "://")
	var u URL
	switch strings.ToLower(scheme) {
	case "s3":
	case "azure":
		u.account, place, _ = strings.Cut(place, "/")
		u.account = strings.TrimSuffix(u.account, azureDomain)
		if !accountPattern().MatchString(u.account) {
			return URL{}, errors.New("the storage account in the bucket URL is missing or invalid: expected azure://ACCOUNT/CONTAINER/PREFIX")
		}
	default:
		return URL{}, errors.New("unrecognized bucket URL: expected " + urlForms)
	}
	u.name, u.prefix, _ = strings.Cut(strings.TrimRight(place, "/")+"/", "/")
	if !u.isAzure() && strings.Contains(u.name, ":") {
		return URL{}, errmsg.New(nil, remedy.Say("specify a host and port with ?endpoint=https://HOST:PORT, and leave out a Ceph tenant, which follows from the keys"),
			"the bucket name contains a colon")
	}
	if !namePattern().MatchString(u.name) {
		return URL{}, errors.New("the bucket or container name in the URL must consist of 3 to 63 letters, digits, dots and hyphens: expected " + urlForms)
	}
	if !prefixPattern().MatchString(u.prefix) {
		return URL{}, errmsg.New(nil, remedy.Say("use only ASCII letters, digits and . _ = - separated by single slashes, and put ? before any options"),
			"invalid prefix in the bucket URL")
	}
	if err := u.parseOptions(query); err != nil {
		return URL{}, err
	}
	return u, nil
}

func parseDirectory(dir string) (URL, error) {
	if !utf8.ValidString(dir) || strings.ContainsFunc(dir, unicode.IsControl) {
		return URL{}, errors.New("the path of the backup directory contains a control character or invalid UTF-8")
	}
	if strings.HasPrefix(dir, "/") {
		return URL{dir: path.Clean(dir)}, nil
	}
	// The start of the path is a drive, or the two backslashes and the first letter of a server.
	dir = strings.ReplaceAll(dir, "/", `\`)
	return URL{dir: dir[:3] + strings.TrimRight(dir[3:], `\`)}, nil
}

func (u *URL) parseOptions(query string) error {
	options, err := url.ParseQuery(query)
	if err != nil {
		return errors.New("invalid options in the bucket URL: expected ?NAME=VALUE&NAME=VALUE")
	}
	for name, values := range options {
		switch {
		case len(values) > 1 || values[0] == "": // an unset variable must not select the public cloud
			return errmsg.New(nil, remedy.Say("give it one value, or remove it"), "an option in the bucket URL is empty or repeated")
		case name == "endpoint":
			u.endpoint = strings.ToLower(strings.TrimSuffix(values[0], "/"))
		case name == "region" && !u.isAzure():
			u.region = values[0]
		case name == "style" && !u.isAzure():
			u.style = values[0]
		case name == "sse" && !u.isAzure():
			u.encryption.sse = values[0]
		case name == "kms" && !u.isAzure():
			u.encryption.kms = values[0]
		default:
			return errors.New("unknown option in the bucket URL: the options are endpoint and, for S3 only, region, style, sse and kms")
		}
	}
	switch {
	case options.Has("endpoint") && (!endpointPattern().MatchString(u.endpoint) || !u.isAzure() && strings.Count(u.endpoint, "/") > 2):
		return errors.New("invalid endpoint in the bucket URL: expected https://HOST or http://HOST:PORT, without the bucket name")
	case !regionPattern().MatchString(u.region):
		return errors.New("invalid region in the bucket URL: expected a name such as eu-west-1")
	case u.style != "" && u.style != "path" && u.style != "host":
		return errors.New("invalid style in the bucket URL: expected path or host")
	}
	return u.encryption.validate()
}

// String returns the canonical form, which Parse accepts.
func (u URL) String() string {
	if u.IsDirectory() {
		return u.dir
	}
	s := "s3://"
	if u.isAzure() {
		s = "azure://" + u.account + "/"
	}
	s += strings.TrimSuffix(u.name+"/"+u.prefix, "/")
	separator := "?"
	for _, option := range [][2]string{{"endpoint", u.endpoint}, {"region", u.region}, {"style", u.style}, {"sse", u.encryption.sse}, {"kms", u.encryption.kms}} {
		if option[1] != "" {
			s += separator + option[0] + "=" + option[1]
			separator = "&"
		}
	}
	return s
}

// OrEncryptionOf returns u with the options for encryption of v, unless it has its own.
func (u URL) OrEncryptionOf(v URL) URL {
	if !u.Encrypts() && !u.isAzure() && !u.IsDirectory() {
		u.encryption = v.encryption
	}
	return u
}

// SamePlace reports whether both URLs name the same objects at the same endpoint.
func (u URL) SamePlace(v URL) bool {
	v.region, v.style, v.encryption = u.region, u.style, u.encryption
	if windowsPattern().MatchString(u.dir) {
		return strings.EqualFold(u.dir, v.dir)
	}
	return u == v
}

// SameName reports whether two URLs have the same bucket and prefix, at any endpoint. Any two directories qualify, because a
// directory has no name apart from where it is mounted.
func (u URL) SameName(v URL) bool {
	if u.IsDirectory() {
		return v.IsDirectory()
	}
	v.endpoint = u.endpoint
	return u.SamePlace(v)
}

// SameService reports whether two URLs have the same provider, account and endpoint, which receive the credentials.
func (u URL) SameService(v URL) bool { return u.account == v.account && u.endpoint == v.endpoint }

// Encrypts reports whether the URL has the option sse or kms, which older versions cannot parse.
func (u URL) Encrypts() bool { return u.encryption != encryption{} }

// IsDirectory reports whether the URL is the path of a directory.
func (u URL) IsDirectory() bool { return u.dir != "" }

func (u URL) isAzure() bool { return u.account != "" }
