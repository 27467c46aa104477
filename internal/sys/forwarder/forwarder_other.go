//go:build !linux && !windows

package forwarder

import "net/netip"

func accountOf(_, _ netip.AddrPort) Account { return OwnAccount }

func isClient(_, _ netip.AddrPort) bool { return false }
