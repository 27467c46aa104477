package bucket

import (
	"strings"
	"testing"

	"symkeep/internal/errmsg"
)

// urls maps a URL to its canonical form, or to a word of its error.
var urls = map[string]string{
	" S3://symbols/a/b/\r\n": "s3://symbols/a/b",
	"s3://symbols/?style=path&endpoint=http%3A%2F%2F[::1]:9000/": "s3://symbols?endpoint=http://[::1]:9000&style=path",
	"azure://acme.blob.core.windows.net/symbols":                 "azure://acme/symbols",

	"s3://symbols?kms=alias%2Fkey&sse=aws%3Akms": "s3://symbols?sse=aws:kms&kms=alias/key",
	"s3://symbols?sse=hidden":                    "AES256",
	"s3://symbols?kms=hid%0Aden":                 "ARN",
	"s3://symbols?sse=AES256&kms=a":              "remove kms",
	"azure://acme/symbols?sse=AES256":            "unknown option",
	"s3://hidden:symbols":                        "tenant",

	"s3://id:hid/den@symbols":                      "secret",
	"s3://symbols?secretKey=hidden":                "secret",
	"s3://symbols?endpoint=https://id:hidden@host": "secret",
	"https://host/symbols?sv=1&sig=hidden":         "secret",
	"s3://symbols?hidden=1":                        "unknown option",
	"s3://symbols#hidden":                          "container name",
	"s3://host:9000/symbols":                       "endpoint=",
	"s3://symbols?endpoint=":                       "empty",
	"s3://symbols?endpoint=/":                      "endpoint",
	"s3://symbols?endpoint=host:9000":              "https://HOST",
	"s3://symbols?endpoint=https://host/symbols":   "without the bucket name",
	"s3://symbols/a/../b":                          "prefix",
	"s3://symbols/a&region=b":                      "prefix",
	"azure://acme":                                 "container",
	"mnt/backup":                                   "unrecognized",
}

func TestParse(t *testing.T) {
	for raw, want := range urls {
		u, err := Parse(raw)
		if err == nil && u.String() != want || err != nil && (!strings.Contains(errmsg.Line(err), want) || strings.Contains(errmsg.Line(err), "hid")) {
			t.Errorf("%q: got %s, %v; want %s", raw, u, err, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for raw := range urls {
		f.Add(raw)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		if u, err := Parse(raw); err == nil {
			if again, err := Parse(u.String()); err != nil || again != u {
				t.Errorf("%s becomes %s, %v", u, again, err)
			}
		}
	})
}

var (
	s3Keys   = secrets{id: "ID", key: "a/b+c="}
	sasToken = secrets{sas: "se=2030-01-01T00%3A00Z&sig=a%2Bb%3D&sp=rwdl"}
	longKey  = strings.Repeat("A", 86) + "=="

	credentialFiles = map[string]secrets{
		"[other]\naccess_key=no\n[default]\r\naws_access_key_id = ID\r\naws_secret_access_key = a/b+c= \r\n# secret_key=no": s3Keys,
		"[only]\ntype = s3\naccess_key_id = ID\nsecret_access_key = a/b+c=":                                                 s3Keys,
		"export AWS_ACCESS_KEY_ID='ID'\nexport AWS_SECRET_ACCESS_KEY=\"a/b+c=\"":                                            s3Keys,
		"$Env:AWS_ACCESS_KEY_ID=\"ID\"\n$env:AWS_SECRET_ACCESS_KEY=\"a/b+c=\"":                                              s3Keys,
		"Access key ID,Secret access key\r\nID,a/b+c=\r\n":                                                                  s3Keys,
		`{"AccessKeyId":"ID","SecretAccessKey":"a/b+c=","SessionToken":"T"}`:                                                {id: "ID", key: "a/b+c=", token: "T"},

		`"?sp=rwdl&se=2030-01-01T00:00Z&sig=a+b="`:                                                    sasToken,
		"sas=sp=rwdl&se=2030-01-01T00:00Z&sig=a%2Bb%3D":                                               sasToken,
		"https://host/symbols?sig=a%2Bb%3D&sp=rwdl&se=2030-01-01T00:00Z":                              {sas: sasToken.sas, origins: "https://host"},
		"BlobEndpoint=https://host/;SharedAccessSignature=sp=rwdl&se=2030-01-01T00:00Z&sig=a%2Bb%3D;": {sas: sasToken.sas, origins: "https://host"},
		"AccountName=acme;AccountKey=a2V5cw==;EndpointSuffix=host":                                    {accountKey: "a2V5cw=="},
		longKey: {accountKey: longKey},

		"access_key\u00a0=\u00a0ID\u200b\nsecret_key='\u202fa/b+c=\u00a0'": s3Keys,
		"Access key ID,Secret access key\nID\u00a0,\u00a0a/b+c=":           s3Keys,
		"AccountKey=\u00a0'\u00a0a2V5cw==\u00a0'":                          {accountKey: "a2V5cw=="},

		"":                                 {},
		"hidden":                           {},
		"aws_secret_access_key = hiddenAA": {},
		"[a]\naccess_key=-\nsecret_key=hidden\n[b]\nregion=x": {},
	}
)

func TestParseCredentials(t *testing.T) {
	for text, want := range credentialFiles {
		got, err := parseCredentials(text, false)
		if err != nil && !strings.Contains(errmsg.Line(err), "hidden") {
			got, err = parseCredentials(text, true)
		}
		if got != want || (err != nil) != (want == secrets{}) || err != nil && strings.Contains(errmsg.Line(err), "hidden") {
			t.Errorf("%q: got %+v, %v", text, got, err)
		}
	}
}

func FuzzCredentials(f *testing.F) {
	for text, want := range credentialFiles {
		f.Add(text, want.id == "")
	}
	f.Fuzz(func(t *testing.T, text string, azure bool) {
		if got, err := parseCredentials(text, azure); (err != nil) != (got == secrets{}) {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

var expiryHeaders = map[string]string{
	"":                "",
	"NotImplemented":  "",
	`expiry-date="x"`: "a lifecycle rule",
	`expiry-date="Fri, 21 Dec 2012 00:00:00 GMT", rule-id="old%20files%0A"`: `the lifecycle rule "old files"`,
}

func FuzzExpiryRule(f *testing.F) {
	for header := range expiryHeaders {
		f.Add(header)
	}
	f.Fuzz(func(t *testing.T, header string) {
		got := expiryRule(header)
		if want, known := expiryHeaders[header]; known && got != want || got != printable(got) || len(got) > 300 {
			t.Errorf("expiryRule(%q) = %q", header, got)
		}
	})
}
