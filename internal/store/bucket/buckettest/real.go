package buckettest

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/signer"

	"symkeep/internal/sys/sleep"
	"symkeep/internal/testenv/freeport"
)

// Programs below the folder of scripts/cachedir.sh.
const (
	weed    = "seaweedfs/bin/weed"
	azurite = "npm/node_modules/azurite/dist/src/blob/main.js"
)

func installed(program string) string {
	cache, _ := os.UserCacheDir() // without it, the program is not found
	return filepath.Join(cache, "symkeep", program)
}

// StartSeaweedFS starts an S3 server with its files in dir.
func StartSeaweedFS(dir string) (*Server, error) {
	identities := fmt.Sprintf(`{"identities":[{"name":"test","credentials":[{"accessKey":%q,"secretKey":%q}],"actions":["Admin"]}]}`, AccessKey, SecretKey)
	if err := os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600); err != nil {
		return nil, err
	}
	ports, err := freePorts(8)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command(installed(weed), "-logtostderr", "server", "-dir=.", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.telemetry=false",
		"-volume.max=40", "-s3", "-s3.config=s3.json", "-s3.port.iceberg=0",
		"-s3.localSocket=s3.sock", "-filer.localSocket=filer.sock")
	s := &Server{DirectEndpoint: "http://127.0.0.1:" + ports[0]}
	for i, part := range []string{"s3", "master", "volume", "filer"} {
		cmd.Args = append(cmd.Args, "-"+part+".port="+ports[2*i], "-"+part+".port.grpc="+ports[2*i+1])
		s.sockets = append(s.sockets, "/tmp/seaweedfs-"+part+"-grpc-"+ports[2*i+1]+".sock")
	}
	s.EnableVersioning = func() error {
		return configure(s.DirectEndpoint+"/"+Name+"?versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>")
	}
	return s, s.run(cmd, dir, S3Credentials, S3URL, "/"+Name)
}

// StartAzurite starts Microsoft's emulator of Azure Blob Storage with its files in dir. The credentials file has a SAS token.
func StartAzurite(dir string) (*Server, error) {
	ports, err := freePorts(1)
	if err != nil {
		return nil, err
	}
	cmd := exec.Command("node", installed(azurite), "--blobHost", "127.0.0.1", "--blobPort", ports[0], "--disableTelemetry", "--silent")
	cmd.Env = []string{"AZURITE_ACCOUNTS=" + Account + ":" + AccountKey}
	s := &Server{DirectEndpoint: "http://127.0.0.1:" + ports[0], EnableVersioning: func() error { return errors.ErrUnsupported }}
	return s, s.run(cmd, dir, SAS("rwdl"), AzureURL, "/"+Account+"/"+Name+"?restype=container&"+SAS("wc"))
}

// SAS returns a token for Azurite with permissions such as "rl". It follows "Create an account SAS" in the REST reference of Azure.
func SAS(permissions string) string {
	const version, expiry = "2019-12-12", "2100-01-01T00:00:00Z"
	mac := hmac.New(sha256.New, []byte(SecretKey)) // AccountKey is its base64
	io.WriteString(mac, strings.Join([]string{Account, permissions, "b", "co", "", expiry, "", "", version, ""}, "\n"))
	signature := base64.StdEncoding.EncodeToString(mac.Sum(nil))
	return url.Values{"sv": {version}, "ss": {"b"}, "srt": {"co"}, "sp": {permissions}, "se": {expiry}, "sig": {signature}}.Encode()
}

// SignS3 signs a request to SeaweedFS.
func SignS3(req *http.Request) *http.Request {
	req.Header.Set("X-Amz-Content-Sha256", "UNSIGNED-PAYLOAD")
	return signer.SignV4(*req, AccessKey, SecretKey, "", "us-east-1")
}

// run starts the server, creates the bucket with a PUT of createPath, and waits until the bucket stores objects.
func (s *Server) run(cmd *exec.Cmd, dir, credentials string, bucketURL func(string) string, createPath string) error {
	s.CredentialsFile = filepath.Join(dir, "credentials")
	output, err := os.Create(filepath.Join(dir, "log"))
	if err != nil {
		return err
	}
	defer output.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = dir, output, output
	cmd.Env = append(cmd.Env, "HOME="+dir) // the server sees no keys or settings of the user
	if err := cmd.Start(); err != nil {
		return err
	}
	running, exited := context.WithCancelCause(context.Background())
	go func() { exited(cmd.Wait()) }()
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	s.stop = func() {
		cmd.Process.Kill()
		<-running.Done()
		transport.CloseIdleConnections()
		for _, socket := range s.sockets {
			os.Remove(socket)
		}
	}
	s.startProxy(&httputil.ReverseProxy{
		Rewrite: func(r *httputil.ProxyRequest) { // the header Host stays, because it is signed
			r.Out.URL.Scheme, r.Out.URL.Host, _ = strings.Cut(s.DirectEndpoint, "://")
		},
		Transport: transport, ErrorLog: log.New(io.Discard, "", 0),
	}, bucketURL)
	if strings.HasPrefix(s.URL, "azure:") {
		credentials = "BlobEndpoint=" + s.DirectEndpoint + "\nBlobEndpoint=" + s.ProxyEndpoint + "\n" + credentials
	}
	if err := os.WriteFile(s.CredentialsFile, []byte(credentials), 0o600); err != nil {
		s.Close()
		return err
	}
	if err := s.await(running, createPath); err != nil {
		s.Close()
		text, _ := os.ReadFile(output.Name())
		return fmt.Errorf("%s did not start: %w\n%s", cmd.Path, err, text[max(0, len(text)-2000):])
	}
	return nil
}

func (s *Server) await(ctx context.Context, createPath string) error {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	b, err := s.Client()
	if err != nil {
		return err
	}
	defer b.Close()
	for {
		if err = configure(s.DirectEndpoint+createPath, ""); err == nil {
			_, err = b.Probe(ctx)
		}
		if err == nil { // a new SeaweedFS 4.18 delays its second upload by 20 s
			_, err = b.Probe(ctx)
		}
		if err == nil || !sleep.For(ctx, 100*time.Millisecond) {
			return err
		}
	}
}

// configure sends a PUT that creates or changes a bucket. A bucket that exists already is no error.
func configure(address, body string) error {
	req, err := http.NewRequest(http.MethodPut, address, strings.NewReader(body))
	if err != nil {
		return err
	}
	if !req.URL.Query().Has("sig") {
		req = SignS3(req)
	}
	req.Close = true
	resp, err := (&http.Client{Timeout: time.Minute}).Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode/100 != 2 && resp.StatusCode != http.StatusConflict {
		return fmt.Errorf("PUT %s: %s", req.URL.Path, resp.Status)
	}
	return nil
}

func freePorts(n int) (ports []string, err error) {
	for range n {
		port, err := freeport.Reserve()
		if err != nil {
			return nil, err
		}
		ports = append(ports, strconv.Itoa(port))
	}
	return ports, nil
}
