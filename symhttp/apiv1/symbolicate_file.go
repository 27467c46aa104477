package apiv1

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
	"symkeep/internal/crash/cause"
	"symkeep/internal/crash/dumps"
	"symkeep/internal/crash/signature"
	"symkeep/internal/crash/texts"
	"symkeep/internal/errmsg"
	"symkeep/internal/sys/admission"
	"symkeep/symhttp"
)

// Limits of the crashes in logs.
const (
	maxGrouped = 10_000 // of one request
	logTime    = 10 * time.Minute
)

// A crashUpload collects the answer for an uploaded file.
type crashUpload struct {
	*crashes
	request api.CrashFile
	ticket  *admission.Ticket
	groups  signature.Groups
	rules   signature.Rules

	longText string // name of the first file that was too large to search

	// single and problem answer the first crash, or else the first file.
	single   api.FileStacks
	problem  error
	hasCrash bool
}

func (h *crashes) symbolicateFile(ctx context.Context, rq *symhttp.Request, t *admission.Ticket) (api.FileStacks, error) {
	f, err := parseCrashFile(rq)
	if err != nil {
		return api.FileStacks{}, err
	}
	u := crashUpload{crashes: h, request: f, ticket: t}
	if err := u.rules.Read(strings.NewReader(f.Rules)); err != nil {
		return api.FileStacks{}, errmsg.Errorf(catalog.ErrInvalid, "rules: %w", err)
	}
	return symhttp.ReceiveUnlimited(rq, f.Size, func(body io.Reader) (api.FileStacks, error) {
		if err := u.read(ctx, body); err != nil {
			return api.FileStacks{}, err
		}
		return u.answer()
	})
}

func (u *crashUpload) read(ctx context.Context, body io.Reader) error {
	return u.uploaded.EachCrash(ctx, u.request, body, func(name string, c dumps.Content) error { return u.add(ctx, name, c) })
}

func (u *crashUpload) add(ctx context.Context, name string, c dumps.Content) error {
	isMember := name != u.request.Name
	if isMember && signature.IsRulesFile(name) {
		u.groups.Fail(name, signature.RulesInArchive)
		return nil
	}
	if c.Crash == nil || len(c.Crash.Parts) == 0 || !isMember && !u.request.Group || c.Crash.Validate() != nil {
		return u.addOne(ctx, name, c)
	}
	begun := time.Now()
	for part, crash := range c.Crash.Split(name) {
		if u.groups.Files() >= maxGrouped || time.Since(begun) > logTime {
			u.groups.Fail(part, fmt.Sprintf("the server stops after %d crashes or %s, so this crash and all later ones were skipped: use `symkeep symbolicate --group FILE` to read them all",
				maxGrouped, logTime))
			break
		}
		if err := u.addOne(ctx, part, dumps.Content{Crash: &crash}); err != nil {
			return err
		}
	}
	return nil
}

func (u *crashUpload) addOne(ctx context.Context, name string, c dumps.Content) error {
	isSingle := !u.hasCrash && (c.Crash != nil || u.groups.Files() == 0)
	if !isSingle {
		c.Keys = nil
	}
	if c.Crash != nil && (!isSingle || u.request.Group && !u.request.Find) {
		c.Crash = new(signature.OnlyCause(*c.Crash))
	}
	out, err := u.answerFile(ctx, name, c)
	if isSingle {
		u.single, u.problem, u.hasCrash = out, err, c.Crash != nil
	}
	if c.TooLong {
		u.longText = cmp.Or(u.longText, name)
	}
	switch noCrash := c.CrashRemedy.After(c.NoCrash); {
	case err != nil && !errors.Is(err, catalog.ErrInvalid):
		return err
	case c.Other && !dumps.HasCrashName(name):
		u.groups.Skip(name, c.WhySkipped())
	case err != nil:
		u.groups.Fail(name, cmp.Or(noCrash, errmsg.Line(err)))
	case out.Stacks == nil:
		u.groups.Fail(name, cmp.Or(noCrash, out.NoStacks))
	default:
		u.groups.Add(name, out.Stacks)
	}
	if name == u.request.Name { // no file follows, and encoding the answer needs the slot
		return nil
	}
	return u.ticket.Pause()
}

// answer returns the stacks of the only crash, or else the groups.
func (u *crashUpload) answer() (api.FileStacks, error) {
	if u.groups.Files() == 0 {
		return api.FileStacks{}, errmsg.Errorf(catalog.ErrInvalid, "the archive is empty, expected crash dumps or crash reports")
	}
	all := u.groups.Result()
	if s := u.single.Stacks; s != nil {
		s.Notes = append(dumps.NoteLongText(u.longText), s.Notes...)
	}
	switch isSingle := u.groups.Files() == 1 || all.Crashes == 1 && len(all.Failed) == 0; {
	case isSingle && !u.request.Group:
		return u.single, u.problem
	case isSingle && u.request.Find && u.problem == nil:
		u.single.Groups = &all
		return u.single, nil
	case all.Crashes == 0 && !u.request.Group:
		first := append(all.Failed, all.Skipped...)[0]
		return api.FileStacks{}, errmsg.New(catalog.ErrInvalid, errmsg.RemedyOf(texts.ErrNoFrames),
			"%s: none of its %d files contains a stack trace; %s: %s", u.request.Name, u.groups.Files(), first.File, first.Problem)
	}
	return api.FileStacks{Groups: &all}, nil
}

// answerFile returns the stacks and the keys of one plain file.
func (u *crashUpload) answerFile(ctx context.Context, name string, c dumps.Content) (out api.FileStacks, err error) {
	f := u.request
	noCrash := errmsg.New(catalog.ErrInvalid, c.CrashRemedy, "%s: %s", name, c.NoCrash)
	isOther := c.Other && !c.IsGo // a Go traceback is skipped among many files, but has its own explanation
	if c.NoCrash != "" && !isOther {
		out.NoStacks = errmsg.Line(noCrash)
	}
	switch isEmpty := c.Crash == nil && c.Keys == nil; {
	case isEmpty && isOther && c.NoKeys != "":
		return out, errmsg.New(catalog.ErrInvalid, c.KeysRemedy, "%s", c.NoKeys)
	case isEmpty && (isOther || !f.Find):
		return out, noCrash
	}
	if c.Keys != nil {
		report, err := u.finder.reportFile(ctx, name, *c.Keys)
		if err != nil {
			return out, err
		}
		out.Find = &report
	}
	if c.Crash == nil {
		return out, nil
	}
	if err := c.Crash.NameModules(f.Modules); err != nil {
		return out, err
	}
	c.Crash.Product, c.Crash.Version, c.Crash.Context = f.Product, f.Version, f.Context
	stacks, err := u.stacks(ctx, u.ticket, c.Crash)
	if err == nil && f.Rules != "" {
		stacks.Signature = u.rules.Of(c.Crash, &stacks)
		stacks.Info.Cause = cause.Of(c.Crash.Info.Cause, &stacks)
	}
	switch out.Stacks = &stacks; {
	case err == nil && f.Find:
		out.Crash = c.Crash.WithFrames(out.Stacks)
	case out.Find != nil && (errors.Is(err, catalog.ErrInvalid) || errors.Is(err, catalog.ErrUnavailable)): // the keys are still of use
		out.Stacks, out.NoStacks, err = nil, errmsg.Line(err), nil
	}
	return out, err
}
