package settings

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/auth/access"
	"symkeep/internal/auth/audit"
	"symkeep/internal/catalog"
	"symkeep/internal/errmsg"
	"symkeep/internal/testenv/memnet"
	protocol "symkeep/internal/upstream"
	"symkeep/node/internal/serve/upstream"
	"symkeep/node/nodetest/machinetest"
)

// testNet has the identity providers of the tests. Nobody listens at its other addresses.
var testNet memnet.Network

func TestMain(m *testing.M) {
	transport := http.DefaultTransport.(*http.Transport)
	transport.DialContext, transport.Proxy, transport.DisableKeepAlives = testNet.DialContext, nil, true
	m.Run()
}

func listen(t *testing.T) net.Listener {
	t.Helper()
	ln, err := testNet.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	return ln
}

// A fixture is a Service with the real parts that own the settings. Its node has the upstream secrets sdk and proxy.
type fixture struct {
	*machinetest.Machine
	files  *Service
	caller access.Caller

	log         strings.Builder
	audited     string            // what the audit log gets about the changes
	revocations audit.Revocations // and about their credentials
	visible     uint64            // the log index for which the last change has waited
}

func newFixture(m *machinetest.Machine) *fixture {
	m.T.Helper()
	secret := func(name string) (string, error) {
		if name != "sdk" && name != "proxy" {
			return "", catalog.ErrNotFound
		}
		return "a:s3cret", nil
	}
	upstreams, err := upstream.Open(upstream.Config{Catalog: m.FSM, Store: m.Store, Logger: machinetest.Logger, Environment: protocol.Environment{Secret: secret}})
	m.Check(err)
	f := &fixture{Machine: m}
	f.files = &Service{
		Catalog: m.FSM, Cluster: m.Leader, Logger: slog.New(slog.NewTextHandler(&f.log, nil)),
		Tokens: m.Tokens, Retention: m.Retention, Upstreams: upstream.Settings{Service: upstreams, Node: machinetest.Name}, Backups: m.Backups,
		AwaitVisible: func(_ context.Context, index uint64) []string {
			f.visible = index
			return nil
		},
	}
	return f
}

// startAsOperator starts an open server, whose caller has an operator token.
func startAsOperator(t *testing.T) *fixture {
	t.Helper()
	f := newFixture(machinetest.Start(t))
	token, err := f.Tokens.CreateToken(t.Context(), api.TokenRequest{Label: "admin", Role: catalog.RoleOperator})
	f.Check(err)
	f.useToken(token.Secret)
	return f
}

func (f *fixture) useToken(secret string) {
	f.T.Helper()
	var err error
	f.caller.Token, err = f.Tokens.Token(access.Hash(secret))
	f.Check(err)
}

// context returns the context of a request.
func (f *fixture) context() context.Context {
	ctx := access.WithCaller(f.T.Context(), f.caller)
	return audit.WithRevocations(audit.WithChange(ctx, &f.audited), &f.revocations)
}

func (f *fixture) revision() catalog.Revision {
	f.T.Helper()
	revision, err := f.FSM.Revision(catalog.SectionAll)
	f.Check(err)
	return revision
}

func (f *fixture) show() string {
	f.T.Helper()
	file, err := f.files.ShowSettings(f.context())
	f.Check(err)
	return file.YAML
}

func (f *fixture) mustApply(file string) api.SettingsChanges {
	f.T.Helper()
	before := f.FSM.AppliedIndex()
	changes, err := f.files.ApplySettings(f.context(), api.SettingsRequest{YAML: file, Confirmed: true})
	if err != nil {
		f.T.Fatalf("apply of\n%s\n= %v", file, err)
	}
	if changes.Applied && f.visible <= before {
		f.T.Errorf("apply of\n%s\nhas not waited until all nodes have the change", file)
	}
	return changes
}

// refuses expects that a confirmed file is neither applied nor audited as a change, and that its error contains all the texts.
func (f *fixture) refuses(file string, texts ...string) {
	f.T.Helper()
	before := f.revision()
	f.audited = ""
	_, err := f.files.ApplySettings(f.context(), api.SettingsRequest{YAML: file, Confirmed: true})
	isRefusal := errors.Is(err, catalog.ErrInvalid) || errors.Is(err, catalog.ErrConflict)
	lacksText := slices.ContainsFunc(texts, func(text string) bool { return err == nil || !strings.Contains(errmsg.Line(err), text) })
	if !isRefusal || lacksText || f.revision() != before || f.audited != "" {
		f.T.Errorf("apply of\n%s\n= %v, want no change and an error with %q", file, err, texts)
	}
}

// wantEffect applies a file. It expects that this needs a confirmation for an effect with a text, or none if the text is empty.
func (f *fixture) wantEffect(file, effect string) {
	f.T.Helper()
	before, r := f.revision(), api.SettingsRequest{YAML: file}
	writes := f.Link.Writes.Load()
	preview, err := f.files.PreviewSettings(f.context(), r)
	if err != nil || len(preview.Changes) == 0 || preview.Applied || f.revision() != before || f.Link.Writes.Load() != writes {
		f.T.Fatalf("preview of %s = %+v, %v, want only the differences", file, preview, err)
	}
	if preview.NeedConfirmation() != (effect != "") || !strings.Contains(fmt.Sprint(preview.Changes), effect) {
		f.T.Errorf("preview of %s = %+v, want the effect %q", file, preview.Changes, effect)
	}
	var want error
	if effect != "" {
		want = catalog.ErrConflict
	}
	_, err = f.files.ApplySettings(f.context(), r)
	if isChanged := f.revision() != before; isChanged != (effect == "") || !errors.Is(err, want) {
		f.T.Errorf("%s without confirmation: changed = %t, %v", file, isChanged, err)
	}
	f.mustApply(file)
	if again := f.mustApply(file); again.Applied {
		f.T.Errorf("after %s, the cluster still differs: %+v", file, again.Changes)
	}
}
