package main

import (
	"os"
	"runtime/debug"

	"symkeep/internal/sys/cgroup"
	"symkeep/node"
)

const (
	minValidatorMemory = 128 << 20
	// nodeReserve is the part of a memory limit that the default of --validator-memory leaves to the node. It is small enough that the
	// systemd unit's limit on a 4 GiB machine does not lower the default.
	nodeReserve = 768 << 20
)

// validatorMemoryWithin lowers the default of --validator-memory to fit into a memory limit.
func validatorMemoryWithin(preferred, limit int64) int64 {
	available := limit - min(nodeReserve, limit/2)
	return max(min(preferred, available), minValidatorMemory)
}

// fitMemory divides the container's memory limit, if there is one, between the node and its child processes. Exceeding that limit kills
// the whole node, whereas exceeding --validator-memory only stops one job. explicit says whether that flag was set.
func fitMemory(cfg *node.Config, explicit bool) {
	limit := cgroup.MemoryLimit(os.DirFS("/"))
	if limit == 0 {
		return
	}
	if within := validatorMemoryWithin(cfg.ValidatorMemory, limit); !explicit && within < cfg.ValidatorMemory {
		cfg.ValidatorMemory, cfg.ContainerMemory = within, limit
	}
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(max(limit-cfg.ValidatorMemory, limit/2))
	}
	log := cfg.Logger.With("limit", limit, "validator_memory", cfg.ValidatorMemory)
	if cfg.ValidatorMemory >= limit {
		log.Warn("--validator-memory does not fit into the container's memory limit, so a large file can get the node killed")
		return
	}
	log.Info("using the container's memory limit")
}
