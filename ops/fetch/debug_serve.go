package fetch

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	mathrand "math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/render/tools"
	"symkeep/internal/sys/durable"
	"symkeep/internal/sys/lazyre"
	"symkeep/internal/sys/lockfile"
	"symkeep/ops"
	"symkeep/ops/fetch/internal/debugenv"
)

// These files are next to the login. FORMAT.md describes them.
const (
	relayAddressFile = "relay.json"
	relayLockFile    = "relay.lock"
	relaySourcesFile = "srcsrv.ini"
)

// A saved port is below the ranges from which systems assign ports to outgoing connections.
const (
	firstSavedPort = 25000
	savedPorts     = 7000
	portAttempts   = 20
)

// A savedAddress is where a user's relay listens if `symkeep debug` has no arguments.
type savedAddress struct {
	Port   uint16 `json:"port"` // 0 if the next run must choose one
	Secret string `json:"secret"`
}

var relaySecret = lazyre.New(`^[0-9A-Za-z]{26,}$`)

// serve runs a relay at the saved address until ctx ends.
func (o *debugOptions) serve(ctx context.Context, to *uplink) error {
	if o.env.LoginFile == "" {
		return errmsg.New(ops.ErrUsage, remedy.Say("set SYMKEEP_CONFIG_DIR"), "there is no configuration directory for the relay's address")
	}
	dir, err := filepath.Abs(filepath.Dir(o.env.LoginFile))
	if err != nil {
		return err
	}
	unlock, err := lockRelay(dir)
	if err != nil {
		return err
	}
	defer unlock()
	ln, secret, err := listenAtSavedAddress(dir)
	if err != nil {
		return err
	}
	environment := debugenv.Environment(os.Environ())
	r := newRelay(to, ln.Addr(), secret, environment.MissCache())
	var printing sync.Mutex
	r.journal.onFailure = func(err error) {
		printing.Lock()
		defer printing.Unlock()
		o.env.PrintError("warning: ", err)
	}
	printing.Lock()
	stop := r.start(ctx, ln)
	err = o.announce(ctx, r, dir, environment)
	printing.Unlock()
	if err == nil {
		<-ctx.Done()
	}
	stop()
	printing.Lock()
	defer printing.Unlock()
	sessionSummary{env: o.env, relay: r}.print(context.WithoutCancel(ctx))
	return err
}

// announce stores and prints the settings for a running relay.
func (o *debugOptions) announce(ctx context.Context, r *relay, dir string, environment debugenv.Environment) error {
	cdb, _ := tools.FindProgram("cdb", "") // only for its srcsrv.ini
	if err := durable.WriteFile(dir, relaySourcesFile, []byte(o.sourceSettings(environment, cdb, r.url))); err != nil {
		return err
	}
	connected, err := o.checkServer(ctx, r.uplink)
	if err != nil {
		return err
	}
	variables := environment.Settings(r.url, clusterURLs(ctx, r.uplink, connected, environment))
	variables = append(variables, debugenv.SourceSettingsVariable+"="+filepath.Join(dir, relaySourcesFile))
	writeRelaySettings(o.env.Stdout, r.url, environment.SymbolServer(r.url), variables)
	if note := limitationOf(""); note != "" {
		fmt.Fprintln(o.env.Stderr, "note:", note)
	}
	fmt.Fprintln(o.env.Stderr, "The relay is running until you press Ctrl-C. Keep its address private: it gives access to your source code.")
	return nil
}

func writeRelaySettings(w io.Writer, url, symbolServer string, variables []string) {
	shell, where := tools.Sh, ""
	if runtime.GOOS == "windows" {
		shell, where = tools.PowerShell, ", in PowerShell"
	}
	environment := tools.Block{Title: "Environment variables" + where}
	for _, variable := range variables {
		name, value, _ := strings.Cut(variable, "=")
		environment.Lines = append(environment.Lines, shell.Export(name, value))
	}
	writeBlocks(w, append([]tools.Block{environment}, tools.RelayBlocks(url, symbolServer)...))
}

// lockRelay fails if the user's relay is already running. Its port is then taken, but not by a stranger.
func lockRelay(dir string) (unlock func(), _ error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Join(dir, relayLockFile), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if lockfile.Taken(lockfile.Lock(lock)) {
		lock.Close()
		return nil, errmsg.New(nil, remedy.Say("use the settings that it has printed"), "your relay is already running")
	}
	return func() { _ = lockfile.Close(lock) }, nil // it has no content
}

// listenAtSavedAddress chooses and saves an address if there is none. If the saved port is taken, debuggers may have sent the secret to
// the program that has it, so the secret is replaced.
func listenAtSavedAddress(dir string) (_ net.Listener, secret string, _ error) {
	var saved savedAddress
	text, err := os.ReadFile(filepath.Join(dir, relayAddressFile))
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, "", err
	}
	if json.Unmarshal(text, &saved) != nil || !relaySecret().MatchString(saved.Secret) {
		saved = savedAddress{Secret: rand.Text()}
	}
	if saved.Port != 0 {
		ln, err := saved.listen()
		if err == nil {
			return ln, saved.Secret, nil
		}
		if err := (savedAddress{Secret: rand.Text()}).save(dir); err != nil {
			return nil, "", err
		}
		return nil, "", errmsg.New(nil, remedy.Say("run the command again, and update your debuggers with the new settings"),
			"port %d is taken, so the relay's secret was replaced: %v", saved.Port, err)
	}
	var ln net.Listener
	for range portAttempts {
		saved.Port = firstSavedPort + mathrand.N[uint16](savedPorts)
		if ln, err = saved.listen(); err == nil {
			break
		}
	}
	if err != nil {
		return nil, "", err
	}
	if err := saved.save(dir); err != nil {
		ln.Close()
		return nil, "", err
	}
	return ln, saved.Secret, nil
}

func (a savedAddress) listen() (net.Listener, error) {
	return net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", a.Port))
}

func (a savedAddress) save(dir string) error {
	text, err := json.Marshal(a)
	if err != nil {
		return err
	}
	return durable.WriteFile(dir, relayAddressFile, append(text, '\n'))
}
