//go:build linux && slow

package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// newServerScript turns new namespaces into the host "symbols", with a second disk at /mnt/backup. Only apt-get, systemctl and sudo are
// stand-ins. They run the package's script, and the unit's command as the unit's user.
const newServerScript = `set -e; unset http_proxy https_proxy HTTP_PROXY HTTPS_PROXY SYMKEEP_CONFIG_DIR XDG_CONFIG_HOME
repository=$1 program=$2 work=$3
hostname symbols; ip link set lo up; ip addr add 10.9.8.7/32 dev lo
exec 3<"$program"
for dir in /var/lib /mnt /run /usr/local/bin; do mount -t tmpfs -o mode=755 disk $dir; done
mkdir /mnt/backup /run/etc /run/etc.work; mount -t tmpfs -o mode=755 backup /mnt/backup
mount -t overlay -o lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc.work etc /etc
echo '10.9.8.7 symbols' >/run/hosts; mount --bind /run/hosts /etc/hosts
mkdir "$work/server" "$work/desk"; touch "$work/server/symkeep_1_amd64.deb"
PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
sudo() { shift 2; setpriv --reuid symkeep --regid symkeep --clear-groups "$@"; }
apt-get() { test -f "$2"; sh "$repository/deploy/package/postinstall.sh"; cat <&3 >/usr/local/bin/symkeep; chmod 755 /usr/local/bin/symkeep; }
systemctl() {
	if [ "$1" = stop ]; then kill $node; wait $node; return; fi
	(cd /; set -a; . /etc/symkeep/symkeep.env
	exec setpriv --reuid symkeep --regid symkeep --clear-groups $(sed -n 's/^ExecStart=//p' "$repository/deploy/systemd/symkeep.service")) >>"$work/log" 2>&1 &
	node=$!
}
on() { unset SYMKEEP_SERVER SYMKEEP_CA SYMKEEP_TOKEN_FILE; export HOME=$work/$1; cd; }
`

var shellBlock = regexp.MustCompile("(?s)```sh\n(.*?)```")

// commandsIn returns the shell commands of a section of a page.
func commandsIn(t *testing.T, page, heading string) (commands string) {
	text, err := os.ReadFile(filepath.Join("../docs", page))
	_, section, found := strings.Cut(string(text), "# "+heading+"\n")
	if !found {
		t.Fatalf("%s has no section %q: %v", page, heading, err)
	}
	section, _, _ = strings.Cut(section, "\n#")
	for _, block := range shellBlock.FindAllStringSubmatch(section, -1) {
		commands += block[1]
	}
	return commands
}

// TestSingleServerPage runs the commands of docs/single-server.md, destroys the data directory, restores it as docs/backup.md says, and
// lets gdb load symbols and sources.
func TestSingleServerPage(t *testing.T) {
	t.Parallel()
	for _, program := range []string{"gcc", "gdb", "ip", "unshare", "setpriv"} {
		need(t, program)
	}
	if os.Geteuid() != 0 {
		t.Skip("namespaces need root")
	}
	const page = "single-server.md"
	setUp, push, debug := commandsIn(t, page, "Set up the server"), commandsIn(t, page, "Push from CI"), commandsIn(t, page, "Connect a debugger")
	if n := strings.Count(setUp, "\n"); n > 10 || strings.ContainsAny(setUp, ";&|") {
		t.Errorf("the server needs %d lines, want at most 10 single commands:\n%s", n, setUp)
	}
	script := newServerScript + "on server\n" + setUp + commandsIn(t, page, "Receive alarms") +
		`cp ci.token alice.token /var/lib/symkeep/security/ca.crt /var/lib/symkeep/security/cluster.key ../desk; on desk` + "\n" + push + debug +
		`on server; symkeep bucket backup # instead of waiting for an hour
kill -9 $node; wait $node || true; rm -rf /var/lib/symkeep/* ../desk/.cache; rm -r .config; cp ../desk/{cluster.key,ca.crt} .
systemctl start symkeep; until grep -q 'symkeep backup restore /mnt/backup' "$work/log"; do kill -0 $node; sleep 0.1; done
echo RESTORE; echo RESTORE >&2` + "\n" + commandsIn(t, "backup.md", "Restore a single server") +
		"symkeep bucket backup; symkeep retention show; on desk\n" + debug[strings.Index(debug, "symkeep debug"):]
	repository, _ := filepath.Abs("..")
	work := diskDir(t)
	r := command(t, "unshare", "--mount", "--net", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc", "bash", "-c", script, "script", repository, bin, work)
	before, after, _ := strings.Cut(r.stdout, "RESTORE")
	const source = "int main(void) { return 0; }"
	if warnings, _, _ := strings.Cut(r.stderr, "RESTORE"); strings.Contains(before+warnings, "check the spelling") {
		t.Errorf("the retention rule causes a warning:\n%s\n%s", r.stdout, r.stderr)
	}
	if r.code != 0 || !strings.Contains(before, source) || !strings.Contains(after, source) || !strings.Contains(after, "nightly") || strings.Contains(r.stdout, "not safe") {
		log, _ := os.ReadFile(filepath.Join(work, "log"))
		t.Fatalf("exit status %d, want 0, a safe backup, the retention rule, and the source line before and after the restore\n%s\n%s\n%s", r.code, r.stdout, r.stderr, tail(log, 3000))
	}
}
