package buckettest

import (
	"bytes"
	"cmp"
	"crypto/md5"
	"crypto/rand"
	"encoding/base64"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Memory is a stand-in for one S3 bucket with any name. It follows the API reference of Amazon S3: PutObject, GetObject, DeleteObject,
// ListObjects, ListObjectsV2 and the four calls of a multipart upload. The tests of package bucket run against it and against real
// servers. It checks the id of the key, but no signature.
type Memory struct {
	Versioning atomic.Bool  // answers look as with versioning, but old versions are not stored
	Down       atomic.Bool  // RoundTrip fails
	Archived   atomic.Value // the end of the keys whose objects cannot be read and are listed as GLACIER, as a string
	Expires    atomic.Bool  // answers announce that the lifecycle rule "tidy" will delete the object
	Limit      atomic.Int64 // if not 0, a larger body gets the 413 of a proxy
	DemandSSE  atomic.Bool  // a new object without the header for encryption gets 403
	// Markers, if not 0, is the size of a page of a listing. As in SeaweedFS 4.18, all keys that were ever deleted then count
	// for a page, and a page with such a key claims to be the last.
	Markers atomic.Int64
	// Damage, if set before the first request, returns the bytes to store for an upload, or nil to lose it.
	Damage func(key string, data []byte) []byte

	mu      sync.Mutex
	objects map[string]object
	deleted map[string]bool              // keys that have no object now
	uploads map[string]map[string][]byte // by id and number of the part
}

type object struct {
	Key, ETag    string
	Size         int
	LastModified time.Time
	StorageClass string
	data         []byte
	failure      int // see FailReads
}

// NewMemory returns an empty bucket.
func NewMemory() *Memory {
	return &Memory{objects: map[string]object{}, deleted: map[string]bool{}, uploads: map[string]map[string][]byte{}}
}

// RoundTrip answers without a network, so it works in virtual time.
func (m *Memory) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	if r.Body == nil {
		r.Body = http.NoBody
	}
	defer r.Body.Close()
	if m.Down.Load() {
		return nil, errors.New("connection refused")
	}
	w := httptest.NewRecorder()
	m.ServeHTTP(w, r)
	return w.Result(), nil
}

// ServeHTTP implements http.Handler.
func (m *Memory) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	key := strings.TrimPrefix(r.URL.Path, "/")
	if !strings.Contains(r.Host, ".s3.") { // path style
		_, key, _ = strings.Cut(key, "/")
	}
	data, err := io.ReadAll(r.Body)
	sum := md5.Sum(data)
	creates := (r.Method == http.MethodPut || r.Method == http.MethodPost) && !r.URL.Query().Has("uploadId")
	if m.Expires.Load() {
		w.Header().Set("X-Amz-Expiration", `expiry-date="`+time.Now().UTC().AddDate(0, 0, 90).Format(http.TimeFormat)+`", rule-id="tidy"`)
	}
	switch {
	case err != nil:
		Refuse(w, http.StatusBadRequest, "IncompleteBody")
	case m.Limit.Load() > 0 && int64(len(data)) > m.Limit.Load():
		http.Error(w, "<html>too large</html>", http.StatusRequestEntityTooLarge)
	case !strings.Contains(r.Header.Get("Authorization"), "Credential="+AccessKey+"/"):
		Refuse(w, http.StatusForbidden, "InvalidAccessKeyId")
	case creates && m.DemandSSE.Load() && r.Header.Get("X-Amz-Server-Side-Encryption") == "":
		Refuse(w, http.StatusForbidden, "AccessDenied")
	case r.Method == http.MethodPut && r.Header.Get("Content-MD5") != base64.StdEncoding.EncodeToString(sum[:]):
		Refuse(w, http.StatusBadRequest, "BadDigest")
	case r.Method == http.MethodGet && key == "":
		_ = xml.NewEncoder(w).Encode(m.list(r.URL.Query())) // the client notices a failure
	case r.Method == http.MethodGet:
		m.get(w, r, key)
	default:
		w.Header().Set("ETag", fmt.Sprintf(`"%x"`, sum))
		m.change(w, r, key, data)
	}
}

// Refuse sends an error in the form that S3 and Azure share.
func Refuse(w http.ResponseWriter, status int, code string) {
	w.WriteHeader(status)
	fmt.Fprintf(w, "<Error><Code>%s</Code></Error>", code)
}

func (m *Memory) get(w http.ResponseWriter, r *http.Request, key string) {
	m.mu.Lock()
	o, ok := m.objects[key]
	m.mu.Unlock()
	if !ok {
		Refuse(w, http.StatusNotFound, "NoSuchKey")
		return
	}
	if m.isArchived(key) {
		Refuse(w, http.StatusForbidden, "InvalidObjectState")
		return
	}
	if o.Size == 0 && r.Header.Get("Range") != "" { // ServeContent would ignore the range
		Refuse(w, http.StatusRequestedRangeNotSatisfiable, "InvalidRange")
		return
	}
	w.Header().Set("ETag", o.ETag)
	if o.failure == http.StatusOK {
		w = headersOnly{w}
	} else if o.failure != 0 {
		Refuse(w, o.failure, strings.ReplaceAll(http.StatusText(o.failure), " ", ""))
		return
	}
	http.ServeContent(w, r, "", o.LastModified, bytes.NewReader(o.data))
}

// FailReads makes every read of the object with a key below Prefix fail with an HTTP status, until the object is replaced. With 200
// the response has headers but no body, which is how SeaweedFS reports a checksum error. 0 ends the failure.
func (m *Memory) FailReads(key string, status int) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if o, ok := m.objects[Prefix+"/"+key]; ok {
		o.failure = status
		m.objects[o.Key] = o
	}
}

type headersOnly struct{ http.ResponseWriter }

// Write implements io.Writer.
func (headersOnly) Write([]byte) (int, error) { return 0, io.ErrClosedPipe }

// Clone returns a bucket with the same objects and default settings.
func (m *Memory) Clone() *Memory {
	m.mu.Lock()
	defer m.mu.Unlock()
	clone := NewMemory()
	clone.objects = maps.Clone(m.objects)
	return clone
}

func (m *Memory) isArchived(key string) bool {
	end, _ := m.Archived.Load().(string)
	return end != "" && strings.HasSuffix(key, end)
}

type page struct {
	XMLName               xml.Name `xml:"ListBucketResult"`
	Contents              []object
	IsTruncated           bool
	NextContinuationToken string `xml:",omitempty"`
}

func (m *Memory) list(query url.Values) (p page) {
	m.mu.Lock()
	defer m.mu.Unlock()
	keys, size := slices.Collect(maps.Keys(m.objects)), 1000
	if n := m.Markers.Load(); n > 0 {
		keys, size = slices.AppendSeq(keys, maps.Keys(m.deleted)), int(n)
	}
	prefix, after := query.Get("prefix"), cmp.Or(query.Get("continuation-token"), query.Get("marker"), query.Get("start-after"))
	keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(key, prefix) || key <= after })
	slices.Sort(keys)
	for _, key := range keys[:min(size, len(keys))] {
		if o, ok := m.objects[key]; ok {
			if m.isArchived(key) {
				o.StorageClass = "GLACIER"
			}
			p.Contents = append(p.Contents, o)
		}
	}
	if p.IsTruncated = len(keys) > size && len(p.Contents) == size; p.IsTruncated && query.Has("list-type") {
		p.NextContinuationToken = keys[size-1]
	}
	return p
}

func (m *Memory) change(w http.ResponseWriter, r *http.Request, key string, data []byte) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.Versioning.Load() {
		w.Header().Set("X-Amz-Version-Id", rand.Text())
		w.Header().Set("X-Amz-Delete-Marker", fmt.Sprint(r.Method == http.MethodDelete))
	}
	store := func(data []byte) {
		if m.Damage != nil {
			if data = m.Damage(key, data); data == nil {
				return
			}
		}
		m.objects[key] = object{key, w.Header().Get("ETag"), len(data), time.Now().UTC(), "STANDARD", data, 0}
		delete(m.deleted, key)
	}
	query := r.URL.Query()
	id := query.Get("uploadId")
	switch parts := m.uploads[id]; {
	case query.Has("uploads"):
		id = rand.Text()
		m.uploads[id] = map[string][]byte{}
		fmt.Fprintf(w, "<InitiateMultipartUploadResult><UploadId>%s</UploadId></InitiateMultipartUploadResult>", id)
	case id == "" && r.Method == http.MethodPut:
		store(data)
	case id == "" && r.Method == http.MethodDelete:
		delete(m.objects, key)
		m.deleted[key] = true
		w.WriteHeader(http.StatusNoContent)
	case parts == nil:
		Refuse(w, http.StatusNotFound, "NoSuchUpload")
	case r.Method == http.MethodPut:
		parts[query.Get("partNumber")] = data
	case r.Method == http.MethodDelete:
		delete(m.uploads, id)
		w.WriteHeader(http.StatusNoContent)
	default:
		var ordered [][]byte
		for i := range len(parts) {
			ordered = append(ordered, parts[fmt.Sprint(i+1)])
		}
		store(slices.Concat(ordered...))
		delete(m.uploads, id)
		fmt.Fprintf(w, "<CompleteMultipartUploadResult><Bucket>%s</Bucket></CompleteMultipartUploadResult>", Name)
	}
}
