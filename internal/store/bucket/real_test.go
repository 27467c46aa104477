//go:build slow

package bucket_test

import (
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
			wantError(t, err, bucket.ErrRefused, "check the credentials")
		}
		absent := open(t, strings.Replace(s.URL, buckettest.Name, "absent", 1), bucket.Access{CredentialsFile: s.CredentialsFile})
		_, err := get(t, absent, "key", 0)
		wantError(t, err, bucket.ErrRefused, "create the bucket")
	})
}
