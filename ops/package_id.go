package ops

import (
	"context"
	"fmt"
	"strings"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/render"
	"symkeep/internal/render/remedy"
)

const (
	idLength    = 26
	minIDPrefix = 6 // all packages of several hours begin with the same 5 characters
	maxListed   = 3 // packages that an error about an ambiguous id names
)

// packageIDs returns the packages that a command line names by their ids, or by the beginnings of their ids.
func (s *Servers) packageIDs(ctx context.Context, args []string) (ids []catalog.PackageID, err error) {
	for _, arg := range args {
		id, err := s.packageID(ctx, arg)
		if err != nil {
			return nil, err
		}
		ids = append(ids, id)
	}
	return ids, nil
}

// packageID is packageIDs for one argument. For a complete id it sends no request.
func (s *Servers) packageID(ctx context.Context, arg string) (catalog.PackageID, error) {
	if id, err := catalog.ParsePackageID(arg); err == nil {
		return id, nil
	}
	if !isAbbreviatedID(arg) {
		return "", errmsg.New(ErrUsage, remedy.Say("use an ID from `symkeep package list`, or at least its first %d characters", minIDPrefix),
			"invalid package ID %.64q", arg)
	}
	found, err := s.PackagesWithPrefix(ctx, arg, maxListed+1)
	switch {
	case err != nil:
		return "", err
	case len(found) == 0:
		return "", errmsg.New(nil, remedy.Say("see `symkeep package list`"), "no package ID begins with %s", arg)
	case len(found) == 1:
		return found[0].ID, nil
	}
	var names []string
	for _, p := range found {
		names = append(names, render.CleanLine(fmt.Sprintf("%s (%s %s)", p.ID, p.Product, p.Version)))
	}
	if len(names) > maxListed {
		names[maxListed] = "and more"
	}
	return "", Usage("several package IDs begin with %s: %s", arg, strings.Join(names, ", "))
}

func isAbbreviatedID(s string) bool {
	return len(s) >= minIDPrefix && isIDPrefix(s) && s[0] == '0' // words such as "yesterday" have only valid characters
}

func isIDPrefix(s string) bool {
	return len(s) <= idLength && strings.Trim(strings.ToUpper(s), catalog.PackageIDChars) == ""
}

// PackagesWithPrefix returns up to limit packages whose ids begin with prefix, in any letter case. The newest comes first.
func (s *Servers) PackagesWithPrefix(ctx context.Context, prefix string, limit int) (found []catalog.Package, err error) {
	if !isIDPrefix(prefix) {
		return nil, nil
	}
	prefix = strings.ToUpper(prefix)
	for p, err := range s.EachPackage(ctx, api.PackagesQuery{Before: idAfter(prefix), Limit: limit}) {
		if err != nil || !strings.HasPrefix(string(p.ID), prefix) {
			return found, err
		}
		if found = append(found, p); len(found) == limit {
			break
		}
	}
	return found, nil
}

// idAfter returns the lowest id that is higher than all ids with a prefix, or "" if there is none.
func idAfter(prefix string) catalog.PackageID {
	const digits = catalog.PackageIDChars
	prefix = strings.TrimRight(prefix, digits[len(digits)-1:])
	if prefix == "" {
		return ""
	}
	last := len(prefix) - 1
	next := digits[strings.IndexByte(digits, prefix[last])+1]
	return catalog.PackageID(prefix[:last] + string(next) + strings.Repeat("0", idLength-len(prefix)))
}

// newestPackage returns the newest package of a version of a product, and names the others, because one of them may have failed.
func (s *Servers) newestPackage(ctx context.Context, env Env, product, version string) (catalog.PackageID, error) {
	const maxOthers = 4
	var newest catalog.PackageID
	var others []string
	for p, err := range s.EachPackage(ctx, api.PackagesQuery{Product: product, Version: version, Platforms: true, Limit: maxOthers + 2}) {
		if err != nil {
			return "", err
		}
		if newest == "" {
			newest = p.ID
			continue
		}
		if len(others) == maxOthers {
			others = append(others, "and more: see `symkeep package list`")
			break
		}
		about := strings.Join(append(p.Platforms, render.State(p.State)), ", ")
		others = append(others, fmt.Sprintf("%s (%s)", render.PackageID(env.Stderr, p.ID), about))
	}
	if newest == "" {
		return "", errmsg.New(nil, remedy.Say("see `symkeep package list`"), "no package found for product %.80q and version %.80q", product, version)
	}
	if len(others) == 0 {
		return newest, nil
	}
	return newest, render.Wrap(env.Stderr, "note: ", "earlier packages of this version: "+strings.Join(others, ", "))
}
