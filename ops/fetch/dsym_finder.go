package fetch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
	"symkeep/internal/symid"
	"symkeep/internal/upstream"
)

// A debugger runs the command for each of several hundred libraries and waits for it, although nearly all of them belong to the system.
const (
	probeTimeout = 4 * time.Second
	slowFailure  = 500 * time.Millisecond // a failure that takes this long is not repeated for unreachableFor

	unreachableFor    = time.Minute
	unreachablePrefix = ".unreachable-"
)

var (
	errNoDSYM     = errors.New("the server has no dSYM with this UUID")
	errOnlyBinary = errmsg.New(nil, remedy.Say("push the dSYM bundle, too"), "the server has the binary with this UUID, but not its dSYM")

	errRemembered = errmsg.New(nil, remedy.Say("pass --ignoreNegativeCache to ask again"), "%w, or had none a few minutes ago", errNoDSYM)
	errUncertain  = fmt.Errorf("%w, and an upstream that may have it is down or has not responded", errNoDSYM)
)

// A missPolicy says whether a lookup trusts earlier misses.
type missPolicy int

const (
	trustMisses missPolicy = iota
	askAgain               // the user has asked for this dSYM
)

// probeHeader keeps the system's libraries off the Missing page, and from waiting for third-party upstreams.
func probeHeader() http.Header {
	return http.Header{api.HeaderProbe: {"1"}, upstream.HeaderOwnOnly: {"1"}}
}

// A dsymFinder finds dSYMs in the cache or on the servers.
type dsymFinder struct {
	cache   *dsymCache
	clients func() ([]*api.Client, error) // not called for cached files
	policy  missPolicy

	downloaded bool
}

// findAll returns the command's output for its arguments.
func (f *dsymFinder) findAll(ctx context.Context, args []string) plistDict {
	ids, err := uuidsOf(args)
	if err != nil {
		return plistDict{strings.Join(args, " "): errorDict(err)}
	}
	results := plistDict{}
	var uuids []symid.GUID
	for _, id := range ids {
		uuid, err := parseUUID(id)
		if err != nil {
			results[id] = errorDict(errors.New("this is not a Mach-O UUID, which has 32 hexadecimal digits"))
			continue
		}
		uuids = append(uuids, uuid)
		results[id] = f.find(ctx, uuid)
	}
	if f.downloaded {
		f.cache.trim(uuids)
	}
	return results
}

func (f *dsymFinder) find(ctx context.Context, uuid symid.GUID) plistDict {
	begun := time.Now()
	connect := sync.OnceValues(func() (*source, error) { return f.connect(ctx, uuid) })
	if !f.cache.has(uuid) { // a miss must not create an entry
		if _, err := connect(); err != nil {
			return errorDict(err)
		}
	}
	e, err := f.cache.open(ctx, uuid)
	if err != nil {
		return errorDict(err)
	}
	defer e.close()
	e.markUsed()
	if !e.isCurrent(f.policy) {
		var from *source
		if from, err = connect(); err == nil {
			f.downloaded = true
			if err = e.fill(ctx, from); isCertainMiss(err) {
				f.cache.missesOf(from.clients).add(uuid, begun)
			}
		}
	}
	var result plistDict
	if e.hasDSYM() { // an outdated entry is better than none
		if result, err = e.describe(); err == nil {
			return result
		}
	}
	if errors.Is(err, catalog.ErrNotFound) || errors.Is(err, errRemembered) && e.hasImage() {
		err = errOnlyBinary
	}
	result = errorDict(err)
	e.describeImage(result)
	return result
}

// connect returns a source if the servers have the dSYM or the executable with a UUID.
func (f *dsymFinder) connect(ctx context.Context, uuid symid.GUID) (*source, error) {
	clients, err := f.clients()
	if err != nil {
		return nil, err
	}
	misses := f.cache.missesOf(clients)
	if f.policy == trustMisses && misses.has(uuid) {
		return nil, errRemembered
	}
	marker := f.unreachableMarker(clients)
	if err := recentFailure(marker); err != nil {
		return nil, err
	}
	begun := time.Now()
	first, err := probeAll(ctx, clients, uuid)
	if err == nil {
		misses.forget(uuid)
		from := newSource(slices.Concat(clients[first:], clients[:first]), 0, &progress{})
		from.header = probeHeader()
		return from, nil
	}
	switch {
	case errors.Is(err, errUncertain):
		misses.forget(uuid)
	case errors.Is(err, errNoDSYM):
		misses.add(uuid, begun)
	case ctx.Err() == nil && time.Since(begun) >= slowFailure:
		recordFailure(marker, err)
	}
	return nil, err
}

// probeAll asks all servers at once, so that one that hangs costs nothing. It returns the first server that has files for a UUID, or
// errNoDSYM as soon as one says that it has none.
func probeAll(ctx context.Context, clients []*api.Client, uuid symid.GUID) (server int, err error) {
	type response struct {
		server int
		err    error
	}
	var asking sync.WaitGroup
	defer asking.Wait()
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	responses := make(chan response, len(clients))
	for i, c := range clients {
		asking.Go(func() { responses <- response{i, probe(ctx, c, uuid)} })
	}
	var failures []error
	for range clients {
		r := <-responses
		if r.err == nil || errors.Is(r.err, errNoDSYM) {
			return r.server, r.err
		}
		if errors.Is(r.err, context.DeadlineExceeded) {
			r.err = fmt.Errorf("%s: no response for %s", clients[r.server].Base(), render.Duration(probeTimeout))
		}
		failures = append(failures, r.err)
	}
	return 0, errors.Join(failures...)
}

// probe returns errNoDSYM if a server has neither the dSYM nor the executable with a UUID. A current node says so in one response.
func probe(ctx context.Context, c *api.Client, uuid symid.GUID) error {
	head := func(k symid.Key, header http.Header) error {
		resp, err := c.Symbol(ctx, http.MethodHead, route(k), header)
		if err != nil {
			return err
		}
		return resp.Body.Close()
	}
	dsymErr := head(dsymKey(uuid), probeHeader())
	miss, missed := errors.AsType[*api.MissError](dsymErr)
	switch {
	case !missed:
		return dsymErr
	case miss.NoBinary && !miss.Uncertain:
		return errNoDSYM
	}
	if err := c.Ping(ctx); err != nil { // the 404 of another kind of server would look like a miss
		return err
	}
	switch err := head(imageKey(uuid), probeHeader()); {
	case isCertainMiss(err) && !miss.Uncertain:
		return errNoDSYM
	case errors.Is(err, catalog.ErrNotFound):
		return errUncertain
	case err != nil:
		return err
	}
	_ = head(dsymKey(uuid), http.Header{upstream.HeaderOwnOnly: {"1"}}) // somebody pushed the binary, so this miss belongs on the Missing page
	return nil
}

func isCertainMiss(err error) bool {
	miss, ok := errors.AsType[*api.MissError](err)
	return ok && !miss.Uncertain
}

// unreachableMarker returns the path of the file that records a slow failure of these servers for other processes.
func (f *dsymFinder) unreachableMarker(clients []*api.Client) string {
	var urls []string
	for _, c := range clients {
		urls = append(urls, c.Base())
	}
	return filepath.Join(f.cache.root, unreachablePrefix+shortHash(strings.Join(urls, " ")))
}

func recordFailure(marker string, failure error) {
	now := time.Now()
	_ = cmp.Or( // without the marker, lookups are only slower
		os.MkdirAll(filepath.Dir(marker), 0o700),
		os.WriteFile(marker, []byte(errmsg.Line(failure)), 0o600),
		os.Chtimes(marker, now, now), // a network file system has its own clock
	)
}

// recentFailure returns the error that recordFailure stored less than unreachableFor ago, or nil.
func recentFailure(marker string) error {
	info, err := os.Stat(marker)
	if err != nil {
		return nil
	}
	age := time.Since(info.ModTime())
	if age.Abs() >= unreachableFor {
		_ = os.Remove(marker) // it has expired anyway
		return nil
	}
	text, _ := os.ReadFile(marker) // only the explanation
	return fmt.Errorf("%s; not trying again for %s", cmp.Or(string(text), "the server is unreachable"), render.Duration(unreachableFor-age))
}
