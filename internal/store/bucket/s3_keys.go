package bucket

import (
	"github.com/minio/minio-go/v7/pkg/credentials"
)

func newKeyProvider(a Access, file *credentialsFile) credentials.Provider {
	if !a.Role {
		return fileKeys{file}
	}
	return roleKeys{&credentials.IAM{Client: roleClient(a)}}
}

// roleKeys gives minio-go the keys of the machine's role, and names the role in errors.
type roleKeys struct{ *credentials.IAM }

// RetrieveWithCredContext implements credentials.Provider.
func (r roleKeys) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	keys, err := r.IAM.RetrieveWithCredContext(c)
	if err != nil {
		return keys, &failure{
			kind:   ErrRefused,
			text:   "could not get credentials for this machine's AWS role (" + err.Error() + ")",
			advice: "attach a role, or use --bucket-credentials-file",
		}
	}
	return keys, nil
}

// fileKeys gives minio-go the keys of a credentials file.
type fileKeys struct{ file *credentialsFile }

// IsExpired makes minio-go ask before each request, because the file may have changed.
func (fileKeys) IsExpired() bool { return true }

// Retrieve implements credentials.Provider.
func (f fileKeys) Retrieve() (credentials.Value, error) {
	s, err := f.file.load()
	return credentials.Value{AccessKeyID: s.id, SecretAccessKey: s.key, SessionToken: s.token, SignerType: credentials.SignatureV4}, err
}

// RetrieveWithCredContext implements credentials.Provider.
func (f fileKeys) RetrieveWithCredContext(*credentials.CredContext) (credentials.Value, error) {
	return f.Retrieve()
}
