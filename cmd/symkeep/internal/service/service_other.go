//go:build !windows

package service

import (
	"context"
	"io"

	"symkeep/internal/errmsg"
	"symkeep/internal/render/remedy"
)

var errSystem = errmsg.New(nil, remedy.Say("on Linux, install the deb or rpm package and run `systemctl enable --now symkeep`"),
	"this command is only available on Windows")

func install(context.Context, io.Writer) error { return errSystem }
func start(context.Context, io.Writer) error   { return errSystem }
func stop(context.Context, io.Writer) error    { return errSystem }
func remove(context.Context, io.Writer) error  { return errSystem }
func run(Node) error                           { return errSystem }
