package child

import "os/exec"

// directoryEnv is set for a child that serves the backup directory instead of running a job.
const directoryEnv = "SYMKEEP_VALIDATOR_DIRECTORY"

// DirectoryCommand returns a process for directory.Client. It parses no foreign files, so it has no limits.
func (r Runner) DirectoryCommand() *exec.Cmd {
	cmd := r.prepare(exec.Command(r.Command[0], r.Command[1:]...))
	cmd.Env = append(cmd.Env, directoryEnv+"=1")
	return cmd
}
