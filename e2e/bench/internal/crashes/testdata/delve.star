# Prints the stacks of a core dump in the form that judge.go reads. DUMP stands for its name.
def main():
    for thread in state().State.Threads:
        dlv_command("thread %d" % thread.ID)
        print("thread\tDUMP\t%d" % thread.ID)
        frames = stacktrace(-1, 1000).Locations
        for i in range(len(frames)):
            f = frames[i]
            inlined = i + 1 < len(frames) and frames[i + 1].PC == f.PC and frames[i + 1].FrameOffset == f.FrameOffset
            print("%s\t%d\t0\t%s\t%s\t%d" % ("inlined" if inlined else "frame", f.PC, f.Function.Name_ if f.Function else "", f.File, f.Line))
