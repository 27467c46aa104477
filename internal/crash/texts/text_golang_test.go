package texts_test

import (
	"encoding/json"
	"errors"
	"runtime/debug"
	"strings"
	"testing"

	"symkeep/internal/crash/texts"
)

func TestGoTraceback(t *testing.T) {
	stack := string(debug.Stack())
	asJSON, _ := json.Marshal(map[string]string{"level": "error", "stack": stack})
	for _, text := range []string{stack, string(asJSON), strings.ReplaceAll(stack, "\n", "\nJan  2 10:00:00 host svc[12]: ")} {
		if _, err := texts.CrashFromText("log", []byte(text), texts.ExactOffsets); !errors.Is(err, texts.ErrGoTraceback) || !errors.Is(err, texts.ErrNoFrames) {
			t.Errorf("%s\nerror = %v, want ErrGoTraceback", text, err)
		}
	}
	if _, err := texts.CrashFromText("log", []byte("main.go:12: started a goroutine for it"), texts.ExactOffsets); errors.Is(err, texts.ErrGoTraceback) {
		t.Error("a log line counts as a traceback")
	}
	if _, err := texts.CrashFromText("log", []byte(stack+"\nlibshop.so+0x1234\n"), texts.ExactOffsets); err != nil {
		t.Errorf("with a native frame: %v", err)
	}
}
