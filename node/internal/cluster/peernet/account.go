package peernet

import (
	"net"

	"symkeep/internal/errmsg"
	"symkeep/internal/peerapi"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/forwarder"
)

var errOtherAccount = errmsg.New(nil, remedy.Say("run all nodes on this machine under one account"),
	"a node without a cluster key trusts only the account that runs it")

// admitAccount reports whether a connection without a cluster key may continue after its preamble, and otherwise tells its client why
// not. The peer API gives full access, so it must not be a way around the public server's rule for other accounts.
func (l *Listener) admitAccount(conn net.Conn, kind peerapi.Kind) bool {
	tcp, isTCP := conn.(*net.TCPConn)
	if !isTCP || !isFromThisMachine(tcp) || l.cfg.OwnAccountOnly == nil || !l.cfg.OwnAccountOnly() {
		return true
	}
	account := forwarder.AccountOf(tcp)
	if account == forwarder.OwnAccount {
		return true
	}
	if account == forwarder.OtherAccount { // an unknown one has usually just closed the connection
		l.cfg.Logger.Warn("rejected peer connection", "peer", conn.RemoteAddr().String(), "err", errOtherAccount)
	}
	if kind == peerapi.KindHTTP {
		refuseRequest(conn, errOtherAccount)
	}
	return false
}

func isFromThisMachine(conn *net.TCPConn) bool {
	local, remote := conn.LocalAddr().(*net.TCPAddr), conn.RemoteAddr().(*net.TCPAddr)
	return remote.IP.IsLoopback() || remote.IP.Equal(local.IP)
}
