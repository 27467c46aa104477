package forwarder_test

import (
	"net"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"symkeep/internal/sys/forwarder"
)

func TestOwnAccount(t *testing.T) {
	if _, server := connect(t); forwarder.AccountOf(server) != forwarder.OwnAccount {
		t.Errorf("AccountOf(this process) = %d, want OwnAccount", forwarder.AccountOf(server))
	}
}

func TestOtherAccounts(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can start the clients of other accounts")
	}
	ln := listen(t, "127.0.0.1:0")
	for _, uid := range []uint32{1, 4321, 65534} {
		cmd := exec.Command("/proc/self/exe") // the account may not be allowed to enter the program's directory
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: uid}}
		if got := forwarder.AccountOf(connectFrom(t, ln, cmd)); got != forwarder.OtherAccount {
			t.Errorf("AccountOf(a program of user %d) = %d, want OtherAccount", uid, got)
		}
	}
}

// TestRootIsAnotherAccount connects as root, and then asks as another user.
func TestRootIsAnotherAccount(t *testing.T) {
	_, server := connect(t)
	if os.Geteuid() != 0 || syscall.Seteuid(4321) != nil {
		t.Skip("only root can change its account")
	}
	defer syscall.Seteuid(0)
	if got := forwarder.AccountOf(server); got != forwarder.OtherAccount {
		t.Errorf("AccountOf(root) = %d, want OtherAccount", got)
	}
}

func connect(t testing.TB) (client, server *net.TCPConn) {
	ln := listen(t, "127.0.0.1:0")
	client, err := net.DialTCP("tcp", nil, ln.Addr().(*net.TCPAddr))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { client.Close() })
	return client, accept(t, ln)
}

// TestClientHasLeft expects that a forwarder cannot hide by closing the connection after it has sent a request.
func TestClientHasLeft(t *testing.T) {
	for name, tt := range map[string]struct {
		end  func(*net.TCPConn)
		want bool
	}{
		"close":      {func(c *net.TCPConn) { c.Close() }, true},
		"reset":      {func(c *net.TCPConn) { _ = c.SetLinger(0); c.Close() }, true},
		"half-close": {func(c *net.TCPConn) { _ = c.CloseWrite() }, false},
	} {
		client, server := connect(t)
		tt.end(client)
		_, _ = server.Read(make([]byte, 1)) // waits for the end
		if got := forwarder.IsClient(server); got != tt.want {
			t.Errorf("IsClient after a %s = %t, want %t", name, got, tt.want)
		}
		if got := forwarder.AccountOf(server); (got == forwarder.UnknownAccount) != tt.want {
			t.Errorf("AccountOf after a %s = %d, want UnknownAccount: %t", name, got, tt.want)
		}
	}
}

func BenchmarkIsClient(b *testing.B) {
	_, server := connect(b)
	for b.Loop() {
		forwarder.IsClient(server)
	}
}
