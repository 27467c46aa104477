package symbolicate

import (
	"cmp"
	"context"
	"time"

	"symkeep/internal/api"
	"symkeep/internal/crash/cause"
)

const (
	maxRuleRounds = 4                // of further requests. Better rules may lead to modules that the guesses had missed
	ruleTime      = 30 * time.Second // to read the files for one request
)

// stacks returns the stacks of a crash. If the cluster lacks the unwind rules of a module and this machine has its file, stacks
// repeats the request with those rules. So it sends nothing of other files.
func (o *options) stacks(ctx context.Context, crash api.Crash) (*api.Stacks, error) {
	tried := map[int]bool{}
	o.withSysroot(ctx, func(ctx context.Context) { o.sysroot.MarkSystemLibraries(ctx, &crash) })
	o.withSysroot(ctx, func(ctx context.Context) {
		for i, m := range crash.Modules {
			if len(m.Rules) == 0 && o.sysroot.HasRead(m) { // an earlier crash has shown that the cluster lacks it
				tried[i] = true
				o.sysroot.AddRules(ctx, &crash, i)
			}
		}
	})
	for round := 0; ; round++ {
		stacks, err := o.send(ctx, crash)
		if err != nil {
			return nil, err
		}
		if round < maxRuleRounds && o.addRules(ctx, &crash, stacks.Modules, tried) {
			continue
		}
		adoptFacts(&crash, stacks.Info)
		stacks.Info.Cause = crash.Info.Cause
		stacks.Signature = o.rules.Of(&crash, stacks) // the node lacks the rules and the private data
		o.addLocalFacts(ctx, &crash, stacks)
		return stacks, nil
	}
}

// withSysroot lets f use o.sysroot alone, for a limited time. Concurrent crashes mostly need the same files, so they wait for one read.
func (o *options) withSysroot(ctx context.Context, f func(context.Context)) {
	o.sysrootMu.Lock()
	defer o.sysrootMu.Unlock()
	ctx, cancel := context.WithTimeout(ctx, ruleTime)
	defer cancel()
	f(ctx)
}

// adoptFacts adds the facts that the node has found out about an exception. It leaves out the conclusions of the node, which lacks the message.
func adoptFacts(crash *api.Crash, answer api.CrashInfo) {
	if answer.ExceptionFrame != 0 {
		crash.AdoptException(answer.ExceptionFrame)
		if answer.Cause.Kind == crash.Info.Cause.Kind || answer.Cause.Guess != "" {
			crash.Info.Cause.Guess = answer.Cause.Guess
		} else if answer.Cause.Exception == "" { // the frames prove another cause
			crash.Info.Cause = answer.Cause
		}
	}
	if crash.ThrowInfo != 0 {
		crash.Info.Cause.Exception = cmp.Or(crash.Info.Cause.Exception, answer.Cause.Exception)
	}
}

// addLocalFacts adds the names that only this machine has, and the cause that follows from them and from the message.
func (o *options) addLocalFacts(ctx context.Context, crash *api.Crash, stacks *api.Stacks) {
	o.withSysroot(ctx, func(ctx context.Context) { o.sysroot.AddExports(ctx, crash, stacks) })
	stacks.Info.Cause = cause.Of(stacks.Info.Cause, stacks)
}

// addRules reports whether it has added the rules of a module that is not in tried.
func (o *options) addRules(ctx context.Context, crash *api.Crash, answer []api.StackModule, tried map[int]bool) (added bool) {
	o.withSysroot(ctx, func(ctx context.Context) {
		for i, m := range answer[:min(len(answer), len(crash.Modules))] {
			if m.MissingRules && !tried[i] {
				tried[i] = true
				added = o.sysroot.AddRules(ctx, crash, i) || added
			}
		}
	})
	return added
}
