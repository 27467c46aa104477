# Prints the stacks of the files *.dmp in the form that judge.go reads.
import glob
import lldb

for dump in sorted(glob.glob("*.dmp")):
    target = lldb.debugger.CreateTarget("app.exe")
    for thread in target.LoadCore(dump):
        print("thread", dump, thread.id, sep="\t")
        for frame in thread.frames[:1000]:
            if frame.idx > 0 and not frame.module:
                break
            if frame.idx > 0 and frame.sp % 16 and frame.sp != thread.frames[0].sp:  # against the ABI: lldb has misread a prologue of Wine
                break
            if frame.IsArtificial():  # a tail call, for which the dump has no frame
                continue
            line = frame.line_entry
            print("inlined" if frame.is_inlined else "frame", frame.pc, frame.sp, frame.name or "", line.file.basename or "", line.line, sep="\t")
    for module in target.modules:
        if module.file.basename in ("ntdll.dll", "kernel32.dll", "kernelbase.dll", "msvcrt.dll", "ucrtbase.dll"):
            print("library", module.file.fullpath, sep="\t")
