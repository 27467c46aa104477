package conns

// Refresh looks at the files once, as Run does every two seconds.
func (f *CertificateFiles) Refresh() { f.refresh() }
