package service

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"
	"golang.org/x/sys/windows/svc/mgr"

	"symkeep/internal/api"
	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/sleep"
)

func install(_ context.Context, out io.Writer) error {
	m, err := mgr.Connect()
	if err != nil {
		return explain(err)
	}
	defer func() { _ = m.Disconnect() }()
	s, err := m.OpenService(name)
	if err == nil {
		defer s.Close()
		if st, err := s.Query(); err == nil && st.State != svc.Stopped {
			return errmsg.New(nil, remedy.Say("run `symkeep service stop` first"), "the service is running")
		}
	}
	home, err := folder(windows.FOLDERID_ProgramData)
	if err != nil {
		return err
	}
	if err := prepareHome(home); err != nil {
		return err
	}
	program, err := copyProgram()
	if err != nil {
		return err
	}
	if s == nil {
		if err := create(m, program); err != nil {
			return explain(err)
		}
	}
	if err := delayStart(m); err != nil {
		return fmt.Errorf("configure delayed start for the service: %w", err)
	}
	if err := registerEvents(); err != nil {
		return fmt.Errorf("register with the event log: %w", err)
	}
	if err := extendPath(filepath.Dir(program)); err != nil {
		return fmt.Errorf("add %s to PATH: %w", filepath.Dir(program), err)
	}
	_, err = fmt.Fprintf(out, "installed %s (open a new terminal to use the updated PATH)\n"+
		"settings: %s\n"+
		"log:      %s\n"+
		"next:     run `symkeep service start`, and open the node's port in the firewall\n",
		program, filepath.Join(home, configFile), filepath.Join(home, logFile))
	return err
}

func create(m *mgr.Mgr, program string) error {
	s, err := m.CreateService(name, program, mgr.Config{
		DisplayName: name, Description: "Stores debug symbols and serves them to debuggers.",
		StartType: mgr.StartAutomatic, ErrorControl: mgr.ErrorNormal, ServiceStartName: account,
	}, "service", "run")
	if err != nil {
		return err
	}
	defer s.Close()
	// Windows repeats the last action, and forgets failures after an hour. Without the flag it restarts only after a crash.
	err = s.SetRecoveryActions([]mgr.RecoveryAction{{Type: mgr.ServiceRestart, Delay: 5 * time.Second}, {Type: mgr.ServiceRestart, Delay: 30 * time.Second}}, 3600)
	if err == nil {
		err = s.SetRecoveryActionsOnNonCrashFailures(true)
	}
	if err != nil && !errors.Is(err, windows.ERROR_INVALID_LEVEL) { // Wine lacks the flag
		return errors.Join(fmt.Errorf("configure automatic restarts: %w", err), s.Delete())
	}
	return nil
}

// delayStart lets the service start after the boot, because a busy machine may need more than the 30 s that Windows allows for loading
// the program. The setting has no effect if an operator has disabled the automatic start.
func delayStart(m *mgr.Mgr) error {
	s, err := m.OpenService(name)
	if err != nil {
		return err
	}
	defer s.Close()
	info := windows.SERVICE_DELAYED_AUTO_START_INFO{IsDelayedAutoStartUp: 1}
	err = windows.ChangeServiceConfig2(s.Handle, windows.SERVICE_CONFIG_DELAYED_AUTO_START_INFO, (*byte)(unsafe.Pointer(&info)))
	if errors.Is(err, windows.ERROR_INVALID_LEVEL) { // Wine lacks the setting
		return nil
	}
	return err
}

func start(ctx context.Context, out io.Writer) error {
	return control(out, "the service is running", func(s *mgr.Service) error {
		if _, err := awaitState(ctx, s); err != nil {
			return err
		}
		if err := s.Start(); err != nil && !errors.Is(err, windows.ERROR_SERVICE_ALREADY_RUNNING) {
			return fmt.Errorf("%w%s", err, endOfLog())
		}
		if state, err := awaitState(ctx, s); err != nil || state == svc.Running {
			return err
		}
		return errors.New("the node did not start" + endOfLog())
	})
}

func stop(ctx context.Context, out io.Writer) error {
	return control(out, "the service has stopped", func(s *mgr.Service) error {
		if err := stopAndWait(ctx, s); err != nil {
			return err
		}
		st, err := s.Query()
		if code := windows.Errno(st.Win32ExitCode); err == nil && code != 0 && code != windows.ERROR_SERVICE_NEVER_STARTED {
			_, err = fmt.Fprintln(out, "warning: the service failed, so Windows may restart it; to prevent that, run `sc.exe config symkeep start= disabled`")
		}
		return err
	})
}

func remove(ctx context.Context, out io.Writer) error {
	return control(out, "removed the service; its executable, settings and data were kept", func(s *mgr.Service) error {
		if err := stopAndWait(ctx, s); err != nil {
			return err
		}
		return s.Delete()
	})
}

// control calls f with the installed service, and prints done if f succeeds.
func control(out io.Writer, done string, f func(*mgr.Service) error) error {
	m, err := mgr.Connect()
	if err != nil {
		return explain(err)
	}
	defer func() { _ = m.Disconnect() }()
	s, err := m.OpenService(name)
	if err != nil {
		return explain(err)
	}
	defer s.Close()
	if err := f(s); err != nil {
		return err
	}
	_, err = fmt.Fprintln(out, done)
	return err
}

func stopAndWait(ctx context.Context, s *mgr.Service) error {
	for range 300 { // the state may change between the query and the request
		if state, err := awaitState(ctx, s); err != nil || state == svc.Stopped {
			return err
		}
		_, err := s.Control(svc.Stop)
		if err != nil && !errors.Is(err, windows.ERROR_SERVICE_NOT_ACTIVE) && !errors.Is(err, windows.ERROR_SERVICE_CANNOT_ACCEPT_CTRL) {
			return err
		}
	}
	return errors.New("the service did not accept the stop request" + endOfLog())
}

// awaitState waits until the service is neither starting nor stopping.
func awaitState(ctx context.Context, s *mgr.Service) (svc.State, error) {
	checkPoint, since := uint32(0), time.Now()
	for sleep.For(ctx, 100*time.Millisecond) {
		st, err := s.Query()
		if err != nil || st.State != svc.StartPending && st.State != svc.StopPending {
			return st.State, err
		}
		if st.CheckPoint != checkPoint {
			checkPoint, since = st.CheckPoint, time.Now()
		} else if time.Since(since) > time.Minute {
			return 0, errors.New("the service has reported no progress for a minute" + endOfLog())
		}
	}
	return 0, ctx.Err()
}

// endOfLog returns the last message of the log, as the end of an error.
func endOfLog() string {
	home, _ := folder(windows.FOLDERID_ProgramData)
	path := filepath.Join(home, logFile)
	log, err := os.ReadFile(path)
	if err != nil {
		return ": see the Application and System logs in Event Viewer"
	}
	text := strings.TrimSpace(string(log))
	start := strings.LastIndexByte(text, '\n')
	if start >= 0 && strings.HasPrefix(text[start:], "\nhint: ") { // it belongs to the error above it
		start = strings.LastIndexByte(text[:start], '\n')
	}
	return fmt.Sprintf(": %s ends with:\n%s", path, text[start+1:])
}

func explain(err error) error {
	switch {
	case errors.Is(err, windows.ERROR_ACCESS_DENIED):
		return errmsg.New(api.ErrRefused, remedy.Say("run this command in an elevated terminal"), "managing services requires administrator rights")
	case errors.Is(err, windows.ERROR_SERVICE_DOES_NOT_EXIST):
		return errmsg.New(nil, remedy.Say("run `symkeep service install`"), "the service is not installed")
	case errors.Is(err, windows.ERROR_FAILED_SERVICE_CONTROLLER_CONNECT):
		return errmsg.New(nil, remedy.Say("use `symkeep service start` or `symkeep node`"), "this command is reserved for the Windows service manager")
	}
	return err
}
