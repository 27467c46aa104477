package addrmaptest

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"symkeep/internal/crash/addrmap"
)

// samplyPorts lets samply take the first free port from this one on.
const samplyPorts = "21200+"

// A Samply is the program samply, running as a symbol server on loopback.
type Samply struct {
	URL string // in front of /symbolicate/v5

	cmd  *exec.Cmd
	home string
}

// StartSamply starts program for the symbol files in dir. The caller calls Stop.
func StartSamply(ctx context.Context, program, dir string) (*Samply, error) {
	home, err := os.MkdirTemp("", "samply")
	if err != nil {
		return nil, err
	}
	profile := filepath.Join(home, "profile.json")
	s := &Samply{home: home, cmd: exec.CommandContext(ctx, program, "load", "--no-open", "--port", samplyPorts, "--symbol-dir", dir, profile)}
	s.cmd.Env = []string{"HOME=" + home, "_NT_SYMBOL_PATH=" + home} // so that it asks no other server
	if err := s.start(profile); err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

// start opens an empty profile. samply then prints a link to the Firefox Profiler, which has its own URL as a parameter.
func (s *Samply) start(profile string) error {
	if err := os.WriteFile(profile, []byte(`{"meta":{},"libs":[],"threads":[]}`), 0o600); err != nil {
		return err
	}
	out, err := s.cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := s.cmd.Start(); err != nil {
		return err
	}
	link, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		return fmt.Errorf("no link in the output: %w", err)
	}
	_, server, _ := strings.Cut(strings.TrimSpace(link), "symbolServer=")
	s.URL, err = url.QueryUnescape(server)
	return err
}

// Stop ends the process, and returns its state, which has the processor time.
func (s *Samply) Stop() *os.ProcessState {
	if s.cmd.Process != nil {
		s.cmd.Process.Kill()
		_ = s.cmd.Wait() // it reports the signal
	}
	os.RemoveAll(s.home)
	return s.cmd.ProcessState
}

// frames returns at least one frame for each address of a module, which is given by its name and debug id.
func (s *Samply) frames(ctx context.Context, module [2]string, addresses []uint64) ([][]addrmap.Inline, error) {
	var job struct {
		MemoryMap [1][2]string   `json:"memoryMap"`
		Stacks    [1][][2]uint64 `json:"stacks"`
	}
	job.MemoryMap[0] = module
	for _, address := range addresses {
		job.Stacks[0] = append(job.Stacks[0], [2]uint64{0, address})
	}
	body, err := json.Marshal(job)
	if err != nil {
		return nil, err
	}
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, s.URL+"/symbolicate/v5", bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	var answer struct {
		Results [1]struct {
			Stacks [1][]struct {
				addrmap.Inline
				Inlines []addrmap.Inline
			}
			Errors json.RawMessage `json:"module_errors"`
		}
	}
	if err := json.NewDecoder(response.Body).Decode(&answer); err != nil {
		return nil, err
	}
	result := answer.Results[0]
	if len(result.Stacks[0]) != len(addresses) || result.Errors != nil {
		return nil, fmt.Errorf("%d frames, wanted %d: %s", len(result.Stacks[0]), len(addresses), result.Errors)
	}
	answers := make([][]addrmap.Inline, len(addresses))
	for i, frame := range result.Stacks[0] {
		answers[i] = append(frame.Inlines, frame.Inline)
	}
	return answers, nil
}
