// Package addrspace reads the limit of the address space of this process: ulimit -v, or LimitAS of systemd.
package addrspace

import "math"

// Unlimited is the Limit of a process without one.
const Unlimited = math.MaxInt64
