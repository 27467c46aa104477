package bucket

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"math"
	"net/http"
	"strconv"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket/directory"
	"symkeep/internal/sys/watchdog"
)

// The most bytes in one request to a directory.
const (
	writeSize = 4 << 20
	readSize  = 1 << 20
)

// A DirectoryClient runs requests as directory.Client does. Tests wrap that to simulate mounts.
type DirectoryClient interface {
	Do(context.Context, directory.Request) (directory.Response, error)
}

// folder is the service for a directory.
type folder struct {
	url    URL
	access Access
	client DirectoryClient
}

func newFolder(u URL, a Access) *folder {
	return &folder{u, a, cmp.Or[DirectoryClient](a.DirectoryClient, &directory.Client{})}
}

// CheckWritable returns an error if u is a directory other than a.Directory. It sends no request.
func (a Access) CheckWritable(u URL) error {
	if !u.IsDirectory() || u.SamePlace(a.Directory) {
		return nil
	}
	return &failure{
		kind:   ErrRefused,
		text:   fmt.Sprintf("cannot write to %s, because the node's --backup-dir is %s", u, cmp.Or(a.Directory.dir, "not set")),
		advice: "set --backup-dir (SYMKEEP_BACKUP_DIR) to that path on every node, and restart them",
	}
}

// do runs a request, and turns its fault into an error.
func (f *folder) do(ctx context.Context, r directory.Request) (directory.Response, error) {
	if !r.Op.OnlyReads() {
		if err := f.access.CheckWritable(f.url); err != nil {
			return directory.Response{}, err
		}
	}
	r.Dir, r.MayBeEmpty, r.Limit = f.url.dir, f.access.MayBeEmpty, f.access.stallLimit()
	resp, err := f.client.Do(ctx, r)
	switch {
	case errors.Is(err, directory.ErrHung):
		return resp, &failure{kind: errThrottled, text: f.url.dir + " is not responding: " + err.Error(), advice: checkMount}
	case errors.Is(err, watchdog.ErrStalled):
		return resp, errmsg.New(nil, remedy.Say(checkMount), "%s is not responding: %w", f.url.dir, err)
	case err == nil && resp.Fault != 0:
		return resp, directoryFailure(f.url.dir, resp)
	}
	return resp, err
}

const checkMount = "check its mount"

func (f *folder) put(ctx context.Context, key string, p part) (versioned bool, err error) {
	r := directory.Request{Op: directory.Write, Temp: rand.Text()}
	source, buffer := p.reader(), make([]byte, min(p.size, writeSize))
	for r.Key == "" && err == nil {
		r.Data = buffer[:min(p.size-r.Offset, writeSize)]
		if r.Offset+int64(len(r.Data)) == p.size {
			r.Key = key
		}
		if err = readPaced(ctx, source, r.Data); err == nil {
			_, err = f.do(ctx, r)
		}
		if err != nil && r.Offset > 0 {
			f.discard(ctx, r.Temp)
		}
		r.Offset += int64(len(r.Data))
	}
	return false, err
}

// readPaced fills a buffer at the rate that PutPaced allows.
func readPaced(ctx context.Context, source io.Reader, buffer []byte) error {
	if _, err := io.ReadFull(source, buffer); err != nil {
		return fmt.Errorf("read the file to upload: %w", err)
	}
	pace, _ := ctx.Value(paceKey{}).(paceFunc)
	for left := len(buffer); pace != nil && left > 0; left -= PacedPiece {
		if err := pace(ctx, min(left, PacedPiece)); err != nil {
			return err
		}
	}
	return nil
}

func (f *folder) discard(ctx context.Context, temp string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	_, _ = f.do(ctx, directory.Request{Op: directory.Discard, Temp: temp}) // or else a later probe deletes it
}

func (f *folder) get(ctx context.Context, key, byteRange string) (io.ReadCloser, http.Header, error) {
	var first, last int64 = 0, math.MaxInt64 - 1
	_, _ = fmt.Sscanf(byteRange, "bytes=%d-%d", &first, &last) // a missing number keeps its default
	body := &fileBody{folder: f, ctx: ctx, key: key, offset: first, end: last + 1}
	if err := body.fill(); err != nil {
		return nil, nil, err
	}
	file := body.file
	body.end = min(body.end, file.Size)
	header := http.Header{}
	header.Set("Content-Length", strconv.FormatInt(body.end-first, 10))
	header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", first, max(body.end-1, 0), file.Size))
	header.Set("Last-Modified", file.Modified.UTC().Format(http.TimeFormat))
	header.Set("ETag", strconv.FormatInt(file.Modified.UnixNano(), 10))
	return io.NopCloser(body), header, nil
}

// A fileBody reads a range of a file, with one request for each readSize bytes.
type fileBody struct {
	folder      *folder
	ctx         context.Context
	key         string
	offset, end int64          // of the bytes that were not requested yet
	file        directory.File // from the first response
	unread      []byte
}

// Read implements io.Reader.
func (b *fileBody) Read(p []byte) (int, error) {
	if len(b.unread) == 0 && b.offset >= b.end {
		return 0, io.EOF
	}
	if len(b.unread) == 0 {
		if err := b.fill(); err != nil {
			return 0, err
		}
	}
	n := copy(p, b.unread)
	b.unread = b.unread[n:]
	return n, nil
}

func (b *fileBody) fill() error {
	resp, err := b.folder.do(b.ctx, directory.Request{Op: directory.Read, Key: b.key, Offset: b.offset, Size: min(b.end-b.offset, readSize)})
	if err != nil {
		return err
	}
	file := resp.Files[0]
	if b.file.Key != "" && (file.Size != b.file.Size || !file.Modified.Equal(b.file.Modified)) {
		return errReplaced
	}
	b.file, b.unread = file, resp.Data
	b.offset += int64(len(resp.Data))
	return nil
}

func (f *folder) list(ctx context.Context, prefix string, cursor *string, yield func(Object) bool) error {
	for more := true; more; {
		var page directory.Response
		err := retry(ctx, func() (err error) {
			page, err = f.do(ctx, directory.Request{Op: directory.List, Key: prefix, After: *cursor})
			return err
		})
		if err != nil {
			return err
		}
		for _, file := range page.Files {
			if !yield(Object{Key: file.Key, Size: file.Size, Modified: file.Modified}) {
				return nil
			}
			*cursor = file.Key
		}
		more = page.More
	}
	return nil
}

func (f *folder) remove(ctx context.Context, key string) (versionsRemain bool, err error) {
	_, err = f.do(ctx, directory.Request{Op: directory.Remove, Key: key})
	return false, err
}

// Usage returns the used and the available bytes on the file system of a directory. Both are 0 if they are unknown, and for S3 and Azure.
func (b *Bucket) Usage(ctx context.Context) (used, avail int64, err error) {
	f, ok := b.service.(*folder)
	if !ok {
		return 0, 0, nil
	}
	var resp directory.Response
	err = retry(ctx, func() (err error) {
		resp, err = f.do(ctx, directory.Request{Op: directory.Measure})
		return err
	})
	return resp.Used, resp.Avail, b.explain(ctx, "measure", ".", err)
}

// isOnDataDisk reports whether the bucket is a directory on the disk of Access.DataDir. It also deletes abandoned temporary files.
func (b *Bucket) isOnDataDisk(ctx context.Context) (bool, error) {
	f, ok := b.service.(*folder)
	if !ok {
		return false, nil
	}
	resp, err := f.do(ctx, directory.Request{Op: directory.Inspect, DataDir: f.access.DataDir})
	return resp.SameDisk, b.explain(ctx, "inspect", probePrefix, err)
}
