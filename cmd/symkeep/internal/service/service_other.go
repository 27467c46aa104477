//go:build !windows

package service

import (
	"context"
	"errors"
	"io"
)

var errSystem = errors.New("this command is only available on Windows: on Linux, install the deb or rpm package and run `systemctl enable --now symkeep`")

func install(context.Context, io.Writer) error { return errSystem }
func start(context.Context, io.Writer) error   { return errSystem }
func stop(context.Context, io.Writer) error    { return errSystem }
func remove(context.Context, io.Writer) error  { return errSystem }
func run(Node) error                           { return errSystem }
