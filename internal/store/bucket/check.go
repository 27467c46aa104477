package bucket

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"io"
	"strings"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

const probeText = "symkeep wrote this object to test the bucket. You can delete it.\n"

// Traits are the settings of a bucket that decide how safe its objects are.
type Traits struct {
	Versioned bool   // the bucket keeps deleted objects
	Expires   string // as in Object, for a small object below "check/"; a rule for another prefix or size shows only in Stat
	SameDisk  bool   // the bucket is a directory on the disk of Access.DataDir
}

// Check tests that this machine can write, read, list and delete, and that the server refuses a wrong MD5. It uses objects below
// "check/". It also returns the result of Probe.
func (b *Bucket) Check(ctx context.Context) (Traits, error) {
	key := probeKey()
	traits, err := b.withProbe(ctx, key, func(p part) error {
		if err := b.checkRead(ctx, key); err != nil {
			return err
		}
		if err := b.checkList(ctx, key); err != nil {
			return err
		}
		if b.url.IsDirectory() {
			return nil
		}
		return b.checkWrongMD5(ctx, p)
	})
	if err != nil {
		return Traits{}, err
	}
	body, _, err := b.Get(ctx, key, 0)
	if errors.Is(err, ErrMissing) {
		return traits, nil
	}
	if err == nil {
		body.Close()
		err = unsuitable("still returns an object after deleting it")
	}
	return Traits{}, err
}

// Probe writes, reads and deletes an object below "check/" to find the traits, because reading the settings needs more rights,
// and a setting may exclude a prefix.
func (b *Bucket) Probe(ctx context.Context) (Traits, error) {
	return b.withProbe(ctx, probeKey(), func(part) error { return nil })
}

// ProbeWith is Probe, but calls look with the key of the object while it exists, so that other machines can try to see it.
func (b *Bucket) ProbeWith(ctx context.Context, look func(key string)) (Traits, error) {
	key := probeKey()
	return b.withProbe(ctx, key, func(part) error {
		look(key)
		return nil
	})
}

// CheckLargePut writes and deletes an object of 16 MiB below "check/". Put sends no larger request for objects of up to 156 GiB.
func (b *Bucket) CheckLargePut(ctx context.Context) error {
	key := probeKey()
	err := b.Put(ctx, key, zeros{}, minPartSize)
	if err == nil {
		return b.Delete(ctx, key)
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), abortTimeout)
	defer cancel()
	// The object exists if only the answer was lost. If this small request works, the size is the likely cause.
	if b.Delete(ctx, key) == nil && errors.Is(err, ErrUnavailable) {
		return errmsg.New(nil, remedy.Say("%s", sizeAdvice), "%w, although small requests work", err)
	}
	return err
}

// CheckRoom writes and deletes an object of this size below "check/". Unlike Usage, it notices quotas.
func (b *Bucket) CheckRoom(ctx context.Context, size int64) error {
	key := probeKey()
	if err := b.Put(ctx, key, zeros{}, size); err != nil {
		return err
	}
	return b.Delete(ctx, key)
}

type zeros struct{}

// ReadAt implements io.ReaderAt.
func (zeros) ReadAt(p []byte, _ int64) (int, error) {
	clear(p)
	return len(p), nil
}

const probePrefix = "check/"

func probeKey() string { return probePrefix + rand.Text() }

// withProbe writes an object, calls test, and deletes the object.
func (b *Bucket) withProbe(ctx context.Context, key string, test func(part) error) (Traits, error) {
	p, err := newPart(strings.NewReader(probeText), 0, int64(len(probeText)))
	if err != nil {
		return Traits{}, err
	}
	versioned, err := b.putWhole(ctx, key, p)
	if errors.Is(err, ErrFull) {
		_, _ = b.isOnDataDisk(ctx) // deletes abandoned temporary files, which may be the cause
	}
	if err != nil {
		return Traits{}, err
	}
	o, failed := b.Stat(ctx, key)
	sameDisk := false
	if failed == nil {
		sameDisk, failed = b.isOnDataDisk(ctx)
	}
	if failed == nil {
		failed = test(p)
	}
	versionsRemain, err := b.remove(ctx, key)
	if err := cmp.Or(failed, err); err != nil {
		return Traits{}, err
	}
	return Traits{Versioned: versioned && versionsRemain, Expires: o.Expires, SameDisk: sameDisk}, nil
}

func (b *Bucket) checkRead(ctx context.Context, key string) error {
	for _, offset := range []int64{0, 8} {
		body, _, err := b.Get(ctx, key, offset)
		if err != nil {
			return err
		}
		got, err := io.ReadAll(io.LimitReader(body, int64(len(probeText))+1))
		body.Close()
		if err != nil {
			return err
		}
		if string(got) != probeText[offset:] {
			return unsuitable("returns data that differs from what was uploaded")
		}
	}
	return nil
}

func (b *Bucket) checkList(ctx context.Context, key string) error {
	listed := false
	err := b.List(ctx, key, func(o Object) error {
		listed = listed || o.Key == key && o.Size == int64(len(probeText))
		return nil
	})
	if err == nil && !listed {
		return unsuitable("does not list an object that it has just stored")
	}
	return err
}

// checkWrongMD5 uses a key of its own, because some servers remove the old object when they refuse a new one.
func (b *Bucket) checkWrongMD5(ctx context.Context, p part) error {
	key := probeKey()
	p.source = strings.NewReader(strings.ToUpper(probeText))
	_, err := b.putWhole(ctx, key, p)
	if errors.Is(err, ErrDamaged) || errors.Is(err, ErrRefused) { // servers differ in the code
		return nil
	}
	if err == nil {
		_ = b.Delete(ctx, key) // the other error matters more
		return unsuitable("accepts an object with an incorrect Content-MD5, so it would store corrupt uploads")
	}
	return err
}

func unsuitable(fault string) error {
	return &failure{
		kind:   ErrRefused,
		text:   "the bucket " + fault,
		advice: "check any proxies in front of it, or upgrade or replace the storage server",
	}
}
