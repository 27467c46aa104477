package unwind

import (
	"slices"

	"symkeep/internal/api"
	"symkeep/internal/symfile/cfi"
)

// keepsFramePointers reports whether the libraries of the system have frame pointers. Those of Linux on x86 and x64, and those of
// Windows on x64, usually do not.
func (w *walker) keepsFramePointers() bool {
	return w.apple || w.arch == cfi.ARM64 || w.windows && w.arch == cfi.X86
}

// alignsCalls reports whether the ABI wants a return address on the stack to end at a multiple of 16.
func (w *walker) alignsCalls() bool { return w.arch == cfi.X64 || w.arch == cfi.X86 && !w.windows }

// startNames are the functions with which systems start a thread. Some have no rule that says so.
var startNames = []string{"_start", "RtlUserThreadStart", "_RtlUserThreadStart", "KiStartSystemThread", "KxStartSystemThread", "KiIdleLoop"}

func (w *walker) hasStartName(f *frame) bool {
	return slices.Contains(startNames, w.locate(w.instruction(f)).Function)
}

// inThreadLibrary reports whether the return address 0 may be the mark of the system for the outermost frame. Elsewhere, it is more
// likely that the program has overwritten its stack with zeros.
func (w *walker) inThreadLibrary(f *frame) bool {
	m := w.codeAt(w.instruction(f))
	return m != nil && m.startsThreads
}

// inKernel is inThreadLibrary for the threads of the Windows kernel.
func (w *walker) inKernel(f *frame) bool {
	m := w.codeAt(w.instruction(f))
	return m != nil && m.name == "ntoskrnl.exe"
}

// threadHooks are the functions of the C runtimes of Microsoft and MinGW that Windows calls on each new thread.
var threadHooks = []string{"__dyn_tls_init", "__dyn_tls_dtor", "_DllMainCRTStartup", "DllMainCRTStartup", "__DllMainCRTStartup", "dllmain_dispatch"}

// preparesThreads reports whether the function of f leaves remnants on the stack of every thread.
func (w *walker) preparesThreads(f *frame) bool {
	return w.windows && slices.Contains(threadHooks, w.locate(w.instruction(f)).Function)
}

func (w *walker) isMain(f *frame) bool { return w.locate(w.instruction(f)).Function == "main" }

// systemCall is the rule of __kernel_vsyscall while the kernel runs. All waiting threads of x86 are in this function of the vDSO.
var systemCall = new(cfi.Builder).Restore(cfi.EBP, cfi.ESP, 0).Restore(cfi.EIP, cfi.ESP, 12).Current(cfi.ESP, 16).Set(cfi.ESP).Rule()

// bySystemCall returns the caller of __kernel_vsyscall, or nil if f is not in it.
func (w *walker) bySystemCall(f *frame) *frame {
	m := w.codeAt(w.pc(f))
	if w.arch != cfi.X86 || !f.Interrupted || m == nil || !m.vdso {
		return nil
	}
	if caller, _ := w.apply(f, systemCall); caller != nil && w.codeAt(w.pc(caller)) != m && w.IsReturn(w.pc(caller)) {
		return caller
	}
	return nil
}

// byLeaf returns the caller of a function without a rule that has not changed the stack or the link register, or nil.
func (w *walker) byLeaf(f *frame) *frame {
	if !f.Interrupted {
		return nil
	}
	caller := &frame{Frame: cfi.Frame{Registers: f.Registers}, trust: api.TrustScan}
	ret, _ := w.word(w.sp(f))
	if w.arch == cfi.ARM64 {
		ret, _ = f.Value(cfi.LR)
		ret = w.unsigned(ret)
		caller.Forget(cfi.LR)
		caller.trust = api.TrustFramePointer
	} else {
		caller.Set(w.arch.SP, w.sp(f)+w.arch.Word)
	}
	caller.Set(w.arch.PC, ret)

	var plausible bool
	switch pc := w.pc(f); {
	case w.windows && w.arch != cfi.X86 && w.has(pc).Image: // all other functions of the image have rules
		caller.trust = api.TrustCFI
		plausible = w.codeAt(ret-1) != nil || w.mayBeGenerated(ret)
	case pc < firstAddress: // a call through a null pointer
		plausible = w.IsReturn(ret)
	case w.arch == cfi.ARM64:
		caller.looseSP = true
		plausible = !w.hasCalled(f, ret) && w.IsReturn(ret) && w.fit(f, caller) != impossible
	case w.codeAt(pc) == nil || w.alignsCalls() && w.sp(caller)%16 == 0:
		if w.has(ret - 1).Calls { // the callers may be overwritten, because f may be a function such as memcpy
			plausible = w.IsReturn(ret) && w.fit(f, caller) != impossible
		} else {
			plausible = w.weigh(caller) > refuted
		}
	}
	if !plausible {
		return nil
	}
	return caller
}

// hasCalled reports whether the function of f has a frame record, or has overwritten the link register lr with a call.
func (w *walker) hasCalled(f *frame, lr uint64) bool {
	fp, _ := f.Value(cfi.FP)
	if saved, _ := w.word(w.unsigned(fp) + 8); w.unsigned(saved) == lr {
		return true
	}
	start := w.functionAt(w.pc(f))
	return start != 0 && start == w.functionAt(lr-1)
}

// bySignal returns the frame that a signal interrupted, if f is the code that its handler returns to.
func (w *walker) bySignal(f *frame) *frame {
	if !f.looseSP {
		return w.signalAt(w.sp(f))
	}
	// Above the signal frame, Linux puts a frame record with the interrupted registers.
	record, _ := f.Value(cfi.FP)
	savedFP, _ := w.word(record)
	savedLR, _ := w.word(record + 8)
	for sp := (w.sp(f) + 15) &^ 15; sp < record && sp-w.sp(f) < maxSlack; sp += 16 {
		if caller := w.signalAt(sp); caller != nil {
			fp, _ := caller.Value(cfi.FP)
			if lr, _ := caller.Value(cfi.LR); fp == savedFP && lr == savedLR {
				return caller
			}
		}
	}
	return nil
}

func (w *walker) signalAt(sp uint64) *frame {
	if w.windows || w.apple {
		return nil
	}
	if caller := w.arch.SignalFrame(sp, w.bytes(sp)); caller != nil {
		return &frame{Frame: *caller, trust: api.TrustCFI}
	}
	return nil
}
