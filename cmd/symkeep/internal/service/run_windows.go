package service

import (
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime/debug"
	"time"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/svc"

	"symkeep/internal/api"
	"symkeep/internal/auth/audit"
	"symkeep/internal/sys/sleep"
)

func run(node Node) error { return explain(svc.Run(name, node)) }

// Execute implements svc.Handler. It reports progress every second, because compaction can delay a start by minutes.
func (n Node) Execute(_ []string, requests <-chan svc.ChangeRequest, report chan<- svc.Status) (ownCode bool, code uint32) {
	const waitHint = 30_000 // milliseconds
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	ready, ended := make(chan struct{}, 1), make(chan int)
	var tail logTail
	go func() { ended <- n.runAtHome(ctx, &tail, ready) }()
	for status := (svc.Status{State: svc.StartPending, WaitHint: waitHint}); ; {
		var progress <-chan time.Time
		if status.State != svc.Running {
			status.CheckPoint++
			progress = time.After(time.Second)
		}
		report <- status
		select {
		case <-progress:
		case <-ready:
			status = svc.Status{State: svc.Running, Accepts: svc.AcceptStop | svc.AcceptPreShutdown}
		case r := <-requests:
			if r.Cmd == svc.Stop || r.Cmd == svc.PreShutdown {
				status = svc.Status{State: svc.StopPending, WaitHint: waitHint}
				cancel()
			}
		case exit := <-ended:
			if ctx.Err() != nil {
				return false, 0 // after another code, Windows would restart the service
			}
			if exit != 0 {
				reportFailure(exit, tail.reason())
			}
			return exit != 0, uint32(exit)
		}
	}
}

// runAtHome runs the node in the folder of the service, and sends to ready when the node answers commands.
func (n Node) runAtHome(ctx context.Context, tail *logTail, ready chan<- struct{}) int {
	home, err := folder(windows.FOLDERID_ProgramData)
	if err == nil {
		err = os.Chdir(home)
	}
	if err != nil {
		fmt.Fprintf(tail, "%v\nhint: run `symkeep service install`", err)
		return 1
	}
	if f, err := os.OpenFile(`logs\crash.log`, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600); err == nil {
		_ = debug.SetCrashOutput(f, debug.CrashOptions{}) // the node also works without it
		f.Close()
	}
	await := func(dataDir string) {
		for end := time.Now().Add(20 * time.Second); time.Now().Before(end) && sleep.For(ctx, 100*time.Millisecond); {
			if _, err := api.NewLocalClient(dataDir); err == nil {
				break
			}
		}
		ready <- struct{}{}
	}
	return n(ctx, filepath.Join(home, configFile), Host{Log: io.MultiWriter(tail, audit.NewFile(logFile)), Opened: func(dataDir string) { go await(dataDir) }})
}
