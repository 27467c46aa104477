package forwarder

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"unsafe"

	"golang.org/x/sys/windows"
)

var getExtendedTCPTable = windows.NewLazySystemDLL("iphlpapi.dll").NewProc("GetExtendedTcpTable")

const tcpTableOwnerPIDConnections = 4

// A rowLayout has the size of a row of the TCP table, and the offsets of its fields.
type rowLayout struct {
	family                                          uint32
	size, local, localPort, remote, remotePort, pid int
}

var (
	rows4 = rowLayout{family: windows.AF_INET, size: 24, local: 4, localPort: 8, remote: 12, remotePort: 16, pid: 20}   // MIB_TCPROW_OWNER_PID
	rows6 = rowLayout{family: windows.AF_INET6, size: 56, local: 0, localPort: 20, remote: 24, remotePort: 44, pid: 52} // MIB_TCP6ROW_OWNER_PID
)

func accountOf(_, _ netip.AddrPort) Account { return OwnAccount }

func isClient(client, server netip.AddrPort) bool {
	pid, found := ownerOf(client, server)
	return found && isProgram(programName(pid))
}

// ownerOf returns the process that has the TCP socket with these two addresses.
func ownerOf(local, remote netip.AddrPort) (pid uint32, found bool) {
	layout := rows6
	if local.Addr().Is4() {
		layout = rows4
	}
	for row := range slices.Chunk(layout.table(), layout.size) {
		if isEndpoint(local, row[layout.local:], row[layout.localPort:]) && isEndpoint(remote, row[layout.remote:], row[layout.remotePort:]) {
			return binary.LittleEndian.Uint32(row[layout.pid:]), true
		}
	}
	return 0, false
}

func isEndpoint(want netip.AddrPort, addr, port []byte) bool {
	got, _ := netip.AddrFromSlice(addr[:want.Addr().BitLen()/8])
	return netip.AddrPortFrom(got, binary.BigEndian.Uint16(port)) == want
}

// table returns the rows of all connections, or nil if Windows doesn't provide them.
func (l rowLayout) table() []byte {
	for size := uint32(16 << 10); ; size *= 2 { // the call stores the size that it needs, but the table may grow
		table := make([]byte, size)
		status, _, _ := getExtendedTCPTable.Call(uintptr(unsafe.Pointer(&table[0])), uintptr(unsafe.Pointer(&size)), 0, uintptr(l.family), tcpTableOwnerPIDConnections, 0)
		switch windows.Errno(status) {
		case windows.ERROR_INSUFFICIENT_BUFFER:
		case windows.ERROR_SUCCESS:
			count := int(binary.LittleEndian.Uint32(table))
			return table[4:][:count*l.size]
		default:
			return nil
		}
	}
}

// programName returns the file name of a process, or "". It uses a snapshot, because an ordinary user cannot open the process of a service.
func programName(pid uint32) string {
	snapshot, err := windows.CreateToolhelp32Snapshot(windows.TH32CS_SNAPPROCESS, 0)
	if err != nil {
		return ""
	}
	defer func() { _ = windows.CloseHandle(snapshot) }()
	process := windows.ProcessEntry32{Size: uint32(unsafe.Sizeof(windows.ProcessEntry32{}))}
	for err := windows.Process32First(snapshot, &process); err == nil; err = windows.Process32Next(snapshot, &process) {
		if process.ProcessID == pid {
			return windows.UTF16ToString(process.ExeFile[:])
		}
	}
	return ""
}
