package explain

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/symfile/fingerprint"
	"symkeep/internal/symid"
	"symkeep/raftfsm/view"
)

// This file compares the code of a local binary with that of the pushed files with its key.

const (
	maxCompared = 8                // pushed files with one key; there are more if every build signs the file again
	compareTime = 15 * time.Second // for all queries of a request
)

// UseFingerprints sets the function that hashes the code of a blob. Call it before any request.
func (e *Explainer) UseFingerprints(of func(context.Context, catalog.Digest) (fingerprint.Fingerprint, error)) {
	e.fingerprintOf = of
}

// addComparison sets the Code of an answer if the query has a local file.
func (f *finder) addComparison(ctx context.Context, q *question, local api.LocalFile) error {
	if local.SHA256.IsZero() {
		return nil
	}
	result, err := f.compare(ctx, q, local)
	result.Local = local
	q.out.Code = &result
	return err
}

func (f *finder) compare(ctx context.Context, q *question, local api.LocalFile) (api.CodeComparison, error) {
	copies, err := f.fsm.CountContaining(&view.FileMatch{Digest: local.SHA256}, catalog.StateGood)
	if err != nil || copies > 0 {
		return api.CodeComparison{Match: api.CodeIdentical, Pushed: local.SHA256, Text: "this file is identical to a pushed one"}, err
	}
	var pushed []catalog.Digest
	for _, k := range q.keys {
		digests, err := f.fsm.DistinctFiles(k.Index(), maxCompared-len(pushed))
		if err != nil {
			return api.CodeComparison{}, err
		}
		pushed = append(pushed, digests...)
	}
	if len(pushed) == 0 {
		return f.findUnstripped(ctx, q, local)
	}
	result := differentCode(len(pushed))
	for _, digest := range pushed {
		code, err := f.fingerprintOf(ctx, digest)
		switch comparison := fingerprint.Compare(fingerprint.Fingerprint(local.Fingerprint), code); {
		case errors.Is(err, context.DeadlineExceeded):
			result = unknownCode("the server is still reading the pushed file, so try again in a minute")
		case err != nil:
			result = unknownCode("the server cannot read the pushed file: " + errmsg.Line(err))
		case comparison == fingerprint.Same:
			return api.CodeComparison{Match: api.CodeSame, Pushed: digest,
				Text: "this file has the same code and data as the pushed one, but other symbols, debug information or signatures"}, nil
		case comparison == fingerprint.Unknown:
			result = unknownCode("the two files differ in a way that may or may not affect their code")
		}
	}
	return result, nil
}

// findUnstripped searches the similar files for the original of a stripped PE file. The key of such a file contains its size, so it
// changes if someone removes the DWARF that MinGW has put into it.
func (f *finder) findUnstripped(ctx context.Context, q *question, local api.LocalFile) (api.CodeComparison, error) {
	for i, key := range q.nearKeys {
		if key.Kind != symid.KindPE || q.out.Near[i].Relation != api.OtherID {
			continue
		}
		served, found, err := f.fsm.Find([]symid.Key{key})
		if err != nil {
			return api.CodeComparison{}, err
		}
		if !found {
			continue
		}
		if file, _ := f.fsm.File(served.Package, served.File); !slices.Contains(file.Quality, catalog.QualityLines) {
			continue
		}
		code, _ := f.fingerprintOf(ctx, served.Digest) // after an error, the result is unknown
		if fingerprint.Compare(fingerprint.Fingerprint(local.Fingerprint), code) == fingerprint.Same {
			text := "this file has the same code and data as " + shownPath(key) + ", but stripping has changed its key"
			return api.CodeComparison{Match: api.CodeSame, Pushed: served.Digest, Text: text}, nil
		}
	}
	return unknownCode("no good package has a binary with its ID"), nil
}

func unknownCode(reason string) api.CodeComparison {
	return api.CodeComparison{Match: api.CodeUnknown, Text: "it is unknown whether this file has the code that was pushed: " + reason}
}

func differentCode(compared int) api.CodeComparison {
	other := "what was pushed"
	if compared == maxCompared {
		other = fmt.Sprintf("each of the %d pushed files that were compared", compared)
	}
	return api.CodeComparison{Match: api.CodeDifferent,
		Text: "the ID is known, but the content is not: this file's code or data differs from " + other + ", so it may have been patched or corrupted"}
}
