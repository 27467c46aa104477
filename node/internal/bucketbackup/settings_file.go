package bucketbackup

import (
	"context"
	"errors"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/store/bucket"
	"symkeep/raftfsm"
)

// A settings file replaces all settings of the bucket. Unlike the bucket commands, it never stops backups, takes a bucket over, or
// makes the nodes send their credentials to another service.

// CheckWanted returns the command that changes the bucket from old to the settings in a file. It writes nothing to the bucket, so
// pass the command to TestWanted before you commit it. An empty URL keeps a backup directory.
func (s *Service) CheckWanted(ctx context.Context, old catalog.Bucket, want catalog.BucketSettings) (raftfsm.SetBucket, error) {
	if want.URL == "" && !old.IsDirectory() {
		if want.KeepLocalMillis > 0 {
			return raftfsm.SetBucket{}, errmsg.New(nil, remedy.Say("set its url, or use keep-local: all"), "keep-local needs a backup location")
		}
		if old.URL != "" {
			return raftfsm.SetBucket{}, errmsg.New(nil, remedy.Say("write that URL here, or first run `symkeep bucket remove`"),
				"an empty url would stop the backups to %s", old.URL)
		}
		return raftfsm.SetBucket{Number: old.Number, Replace: true}, nil
	}
	next, nextErr := bucket.Parse(want.URL)
	former, formerErr := bucket.Parse(old.URL)
	if next.IsDirectory() {
		return raftfsm.SetBucket{}, errors.New(`only the nodes choose a backup directory: start them with --backup-dir, and write url: ""`)
	}
	if nextErr == nil && formerErr == nil && !former.IsDirectory() && !next.SameService(former) {
		return raftfsm.SetBucket{}, errmsg.New(nil, remedy.Say("give them the new credentials, and switch with `symkeep bucket set URL`"),
			"the nodes would send the credentials for the current bucket to another address")
	}
	old.AllowUnversioned = false
	c, err := s.commandFor(ctx, old, api.SetBucketRequest{URL: want.URL, KeepLocalMillis: &want.KeepLocalMillis, AllowUnversioned: want.AllowUnversioned})
	if err == nil && c.Replace {
		err = s.checkUnneeded(ctx, old)
	}
	return c, err
}

// TestWanted tests and claims the bucket of a command from CheckWanted, and returns the command to commit.
func (s *Service) TestWanted(ctx context.Context, checked raftfsm.SetBucket) (raftfsm.SetBucket, error) {
	want := checked.Settings
	if want.URL == "" {
		return checked, nil
	}
	r := api.SetBucketRequest{KeepLocalMillis: &want.KeepLocalMillis, AllowUnversioned: want.AllowUnversioned}
	if want.URL != s.Catalog.Bucket().URL {
		r.URL = want.URL
	}
	c, err := s.testedCommandFor(ctx, r)
	c.Settings.AllowUnversioned = want.AllowUnversioned
	switch {
	case err != nil:
		return c, err
	case want.KeepLocalMillis > 0 && !want.AllowUnversioned && !c.Settings.Versioned:
		return c, errUnversioned
	case c.Chain != nil && c.Chain.DisplacedBy != "":
		return c, errmsg.New(catalog.ErrConflict, remedy.Say("run `symkeep bucket set URL`, and then `symkeep bucket take-over`"),
			"the backup location contains newer backups than this cluster has made")
	}
	return c, nil
}
