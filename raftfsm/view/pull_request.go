package view

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"

	"symkeep/internal/catalog"
	"symkeep/internal/symid"
	"symkeep/raftfsm/schema"
)

// A pull request may build a binary with the same ID as a release, for example without its signature. Its file must not be served
// instead of the release's, even if it came first. Only lookups apply this rule, so the state machine does not depend on it.

// preferRegularBuild returns the file to serve for a key, if the best one by rank and age is from a pull request.
func preferRegularBuild(tx scopedTx, key symid.IndexKey, best catalog.Candidate) catalog.Candidate {
	tx = tx.withSeeker()
	tx.skipsPullRequests = true
	regular, found := firstOfMany(tx, key)
	if !found || regular.Digest == best.Digest {
		return best
	}
	file, fileFound := pushedFile(tx.Tx, regular)
	proposed, proposedFound := pushedFile(tx.Tx, best)
	if fileFound && proposedFound && file.ReplacesPullRequest(proposed) {
		return regular
	}
	return best
}

func pushedFile(tx *bolt.Tx, c catalog.Candidate) (_ catalog.PushedFile, found bool) {
	p, err := schema.PackageByID(tx, c.Package)
	file := schema.FileByNo(tx, c.Package, c.File)
	if err != nil || file == nil || file.Report == nil {
		return catalog.PushedFile{}, false
	}
	return catalog.PushedFile{Package: p.Package, Kind: file.Report.Kind, Quality: file.Report.Quality}, true
}

// withRegularBuildFirst applies preferRegularBuild to a list that starts with the best file.
func withRegularBuildFirst(tx scopedTx, key symid.IndexKey, files []catalog.Candidate) []catalog.Candidate {
	if len(files) < 2 || !tx.withSeeker().seeker.isPullRequest(files[0].Package) {
		return files
	}
	served := preferRegularBuild(tx, key, files[0])
	files = slices.DeleteFunc(files, func(c catalog.Candidate) bool { return c == served })
	files = slices.Insert(files, 0, served)
	return files[:min(len(files), MaxCandidates)]
}

// pullRequestLabel precedes the number of the pull request in a package row. It omits the first quotation mark, because a search
// for such a frequent byte is slow.
var pullRequestLabel = []byte(catalog.LabelChange + `":"`)

// isPullRequest calls isPullRequestRow for a package that exists.
func (s *seeker) isPullRequest(id catalog.PackageID) bool {
	_, row := s.packages.Seek([]byte(id))
	return isPullRequestRow(row)
}

// isPullRequestRow is a fast form of catalog.Package.IsPullRequest.
func isPullRequestRow(row []byte) bool {
	for {
		before, number, found := bytes.Cut(row, pullRequestLabel)
		if !found {
			return false
		}
		isWholeName := bytes.HasSuffix(before, []byte(`{"`)) || bytes.HasSuffix(before, []byte(`,"`))
		if isWholeName {
			return number[0] != '"'
		}
		row = number
	}
}
