package signature

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
)

// signatureOf returns the signature of a stack whose words are module!function or module!function@file. Only app is the application's.
func signatureOf(thread, words string) api.Signature {
	crash, s := &api.Crash{System: api.SystemInfo{OS: "Android"}}, &api.Stacks{Threads: []api.Stack{{Name: thread}}}
	for i, word := range strings.Fields(words) {
		f := api.Frame{Frame: i, ModuleOffset: new(api.Hex(i))}
		f.Module, f.Function, _ = strings.Cut(word, "!")
		f.Function, f.File, _ = strings.Cut(f.Function, "@")
		s.Threads[0].Frames = append(s.Threads[0].Frames, f)
		isJava := slices.Contains([]string{"base.odex", "boot-framework.oat", "memfd:jit-cache"}, f.Module)
		crash.Modules = append(crash.Modules, api.CrashModule{Name: f.Module, System: isJava, Vendor: f.Module != "app"})
		s.Modules = append(s.Modules, api.StackModule{Filename: f.Module, LoadedSymbols: true})
	}
	return Of(crash, s)
}

func TestJavaCallersDoNotSplitGroup(t *testing.T) {
	const native = "libc.so!memcpy libhwui.so!draw "
	want := signatureOf("", native+"base.odex!art_jni_trampoline base.odex!Shop.onClick").ID
	for _, callers := range []string{"libart.so!art_quick_generic_jni_trampoline libart.so!nterp_helper", "boot-framework.oat! memfd:jit-cache!"} {
		if got := signatureOf("", native+callers); got.ID != want {
			t.Errorf("signature with the callers %s = %+v, want the ID %s", callers, got, want)
		}
	}
	if a, b := signatureOf("", "base.odex!Shop.pay"), signatureOf("", "base.odex!Shop.refund"); a.ID == b.ID {
		t.Errorf("crashes in different Java methods share the signature %+v", a)
	}
}

func TestExceptionsInEventLoop(t *testing.T) {
	const throw, loop = "libobjc.A.dylib!objc_exception_throw ", " AppKit!NSApplicationMain app!main"
	layout, menu := signatureOf(api.LastException, throw+"AppKit!layout"+loop), signatureOf(api.LastException, throw+"AppKit!insertItem"+loop)
	if layout.ID == menu.ID {
		t.Errorf("different exceptions share the signature %+v", layout)
	}
	for stack, want := range map[string]string{throw + "app!pay" + loop: "pay main", throw + "Foundation!objectAtIndex app!main": "main"} {
		if got := signatureOf(api.LastException, stack); strings.Join(got.Frames, " ") != want {
			t.Errorf("signature of %s = %+v, want %s", stack, got, want)
		}
	}
}

func TestDartLibraries(t *testing.T) {
	got := signatureOf("", `app!List.first@dart:core-patch/growable_array.dart app!Iterable.reduce@third_party/dart/sdk/lib/core/iterable.dart
		app!Future.wait@org-dartlang-sdk:///sdk/lib/async/future.dart app!Dio.fetch@/home/ci/.pub-cache/hosted/pub.dev/dio-5.4.0/lib/src/dio.dart
		app!Cart.price@package:shop/cart.dart app!State.setState@package:flutter/src/widgets/framework.dart
		app!Element.rebuild@/opt/flutter/packages/flutter/lib/src/widgets/framework.dart app!checkout@/src/shop/lib/main.dart`)
	if want := []string{"Cart.price", "checkout"}; !slices.Equal(got.Frames, want) {
		t.Errorf("signature = %q, want %q", got.Frames, want)
	}
}
