// Package forwarder finds out who has opened a TCP connection within this machine: which account, and whether the program is a proxy or
// port forwarder. Several of those send exactly the bytes that a local client would, so only the operating system can tell.
//
// It recognizes programs by their names. That they listen on a port would prove nothing, because so do local clients such as
// Prometheus and Jenkins. SSH tunnels don't count, because they act for someone who may log in to their account. All functions are
// safe for concurrent use.
package forwarder

import (
	"net"
	"net/netip"
)

// An Account is the owner of a connection's other end, compared with this process.
type Account int

// Accounts.
const (
	UnknownAccount Account = iota // the client has closed the connection, or runs on Windows while this is WSL
	OtherAccount                  // including root
	OwnAccount
)

// AccountOf returns who owns the other end of an accepted connection. Only Linux can tell: other systems always return OwnAccount.
func AccountOf(conn *net.TCPConn) Account {
	return accountOf(endpoint(conn.RemoteAddr()), endpoint(conn.LocalAddr()))
}

// IsClient reports whether the other end of an accepted connection may belong to a known proxy or port forwarder. On Linux it searches
// all processes, and cannot see those of other accounts, so call AccountOf first.
func IsClient(conn *net.TCPConn) bool {
	return isClient(endpoint(conn.RemoteAddr()), endpoint(conn.LocalAddr()))
}

func endpoint(addr net.Addr) netip.AddrPort {
	tcp, _ := addr.(*net.TCPAddr)
	at := tcp.AddrPort()
	return netip.AddrPortFrom(at.Addr().Unmap().WithZone(""), at.Port())
}
