package stacks

import (
	"context"

	"symkeep/internal/crash/addrmap"
	"symkeep/internal/crash/unwind"
	"symkeep/internal/symfile"
	"symkeep/internal/symfile/calls"
	"symkeep/internal/symfile/cfi"
)

// A callIndex is a Module that may know its calls. node/symbolicate describes the methods.
type callIndex interface {
	HasCalls() bool
	Sites(ctx context.Context, ends symfile.Range) ([]calls.Site, error)
}

// unwinding adapts the files of a module to one call of unwind.Walk, with the context of that call.
type unwinding struct {
	ctx   context.Context
	files Module
}

func (u unwinding) Rule(offset uint64) (cfi.Rule, error) { return u.files.Rule(u.ctx, offset) }

func (u unwinding) Lookup(offset uint64) (addrmap.Location, error) {
	return u.files.Lookup(u.ctx, offset)
}

func (u unwinding) Sites(ends symfile.Range) ([]calls.Site, error) {
	if index, ok := u.files.(callIndex); ok {
		return index.Sites(u.ctx, ends)
	}
	return nil, nil
}

func (u unwinding) Has() unwind.Files {
	index, ok := u.files.(callIndex)
	return unwind.Files{Debug: u.files.HasLines(), Image: u.files.HasRules(), Calls: ok && index.HasCalls()}
}
