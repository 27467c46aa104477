// Package mapping decides how much address space the file of a catalog gets.
package mapping

import (
	"errors"
	"syscall"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
	"symkeep/internal/sys/addrspace"
)

// mmapSize is address space, not memory. It is larger than any catalog, because bbolt waits for all readers before it enlarges the
// mapping, and new readers wait meanwhile. A snapshot or a backup may read for a long time.
const mmapSize = 64 << 30

// Size returns the size of the first mapping of a catalog. Under a limit of address space it is an eighth of the limit,
// because a restore maps two catalogs, bbolt rounds up, and the heap needs the rest.
func Size() int { return int(min(mmapSize, addrspace.Limit()/8)) }

// Explain adds the remedy to an error of a mapping that exceeds the limit of address space.
func Explain(err error) error {
	if limit := addrspace.Limit(); limit != addrspace.Unlimited && errors.Is(err, syscall.ENOMEM) {
		return errmsg.New(nil, remedy.Say("raise ulimit -v or LimitAS"),
			"%w: the address space is limited to %d MiB, but a node needs 4 GiB plus twice the size of its catalog", err, limit>>20)
	}
	return err
}
