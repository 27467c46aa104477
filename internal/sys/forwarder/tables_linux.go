package forwarder

import (
	"net"
	"net/netip"

	"github.com/prometheus/procfs"
)

// searchSocketTables is a slow replacement for findSocket that reads /proc/net/tcp and /proc/net/tcp6. It sets only the UID and the inode.
func searchSocketTables(local, remote netip.AddrPort) (socket, error) {
	fs, err := procfs.NewDefaultFS()
	if err != nil {
		return socket{}, err
	}
	//nolint:staticcheck // the replacement is netlink, which has failed
	for _, read := range []func() (procfs.NetTCP, error){fs.NetTCP, fs.NetTCP6} { // an IPv6 socket can connect to an IPv4 address
		table, _ := read() // the second one is missing without IPv6
		for _, row := range table {
			if tableEndpoint(row.LocalAddr, row.LocalPort) == local && tableEndpoint(row.RemAddr, row.RemPort) == remote {
				return socket{UID: uint32(row.UID), Inode: uint32(row.Inode)}, nil
			}
		}
	}
	return socket{}, errNoSocket
}

func tableEndpoint(ip net.IP, port uint64) netip.AddrPort {
	return endpoint(&net.TCPAddr{IP: ip, Port: int(port)})
}
