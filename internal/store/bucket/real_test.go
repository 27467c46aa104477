//go:build slow

package bucket_test

import (
	"bytes"
	"crypto/rand"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"symkeep/internal/store/bucket"
	"symkeep/internal/store/bucket/buckettest"
)

func TestRealServers(t *testing.T) {
	buckettest.EachReal(t, func(t *testing.T, s *buckettest.Server) {
		suite(t, s)
		with := func(credentials string) *bucket.Bucket {
			return open(t, s.URL, bucket.Access{CredentialsFile: file(t, credentials+"\nBlobEndpoint="+s.ProxyEndpoint)})
		}
		wrong := []string{buckettest.S3Credentials + "aws_secret_access_key = wrong"}
		if strings.HasPrefix(s.URL, "azure:") {
			wrong = []string{"AccountKey=d3Jvbmc=", buckettest.SAS("rl"), buckettest.SAS("rwl"), buckettest.SAS("rwd")}
			withKey := with("AccountKey=" + buckettest.AccountKey)
			testObjects(t, withKey)
			testCheck(t, withKey, s)
		} else {
			testObjects(t, open(t, s.URL+"&sse=AES256", bucket.Access{CredentialsFile: s.CredentialsFile}))
		}
		for _, credentials := range wrong {
			_, err := with(credentials).Check(t.Context())
			wantError(t, err, bucket.ErrRefused, "the credentials")
		}
		absent := open(t, strings.Replace(s.URL, buckettest.Name, "absent", 1), bucket.Access{CredentialsFile: s.CredentialsFile})
		_, err := get(t, absent, "key", 0)
		wantError(t, err, bucket.ErrRefused, "create the bucket")
	})
}

// TestFlippedBitInSeaweedFS corrupts an object in the server's volume file.
func TestFlippedBitInSeaweedFS(t *testing.T) {
	s := buckettest.SeaweedFS(t)
	b := s.Open(t)
	content := make([]byte, 5000)
	rand.Read(content) // so that the server cannot compress it
	b.Put(t.Context(), "other", strings.NewReader("x"), 1)
	b.Put(t.Context(), "object", bytes.NewReader(content), int64(len(content)))
	volumes, _ := filepath.Glob(filepath.Join(filepath.Dir(s.CredentialsFile), "*.dat"))
	for _, volume := range volumes {
		data, _ := os.ReadFile(volume)
		if at := bytes.Index(data, content); at >= 0 {
			f, _ := os.OpenFile(volume, os.O_WRONLY, 0)
			f.WriteAt([]byte{content[0] ^ 1}, int64(at))
			f.Close()
		}
	}
	_, err := get(t, b, "object", 0)
	wantError(t, err, bucket.ErrUnreadable, "corrupt")
}
