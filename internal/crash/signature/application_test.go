package signature_test

import (
	"slices"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/crash/signature"
)

func TestApplicationCodeByPath(t *testing.T) {
	const gtest, conan = "/b/_deps/googletest-src/", "/home/ci/.conan2/p/b/"
	for _, tt := range []struct {
		name  string
		calls []string // function and source path, innermost first
		want  []string
	}{
		{"a test framework provides main",
			[]string{"Compare " + gtest + "gtest.cc", "TestBody /src/cart_test.cc", "Run " + gtest + "gtest.cc", "main " + gtest + "gtest_main.cc"},
			[]string{"TestBody"}},
		{"the program was built in the Conan cache",
			[]string{"format " + conan + "fmt1/format.cc", "pay " + conan + "shop1/pay.cc", "main " + conan + "shop1/main.cc"},
			[]string{"pay", "main"}},
		{"a C++ project has a directory like Rust's",
			[]string{"pay /src/library/core/src/pay.cc", "main /src/main.cc"},
			[]string{"pay", "main"}},
		{"Rust's standard library has relative paths",
			[]string{"index library/core/src/slice/index.rs", "shop::main src/main.rs"},
			[]string{"shop::main"}},
	} {
		var frames []api.Frame
		for _, call := range tt.calls {
			function, file, _ := strings.Cut(call, " ")
			frames = append(frames, api.Frame{Module: "shop", Place: api.Place{Function: function, File: file}})
		}
		foldable, _ := new(signature.Classifier).Foldable(frames)
		var got []string
		for i, frame := range frames {
			if !foldable[i][0] {
				got = append(got, frame.Function)
			}
		}
		if !slices.Equal(got, tt.want) {
			t.Errorf("%s: application code = %q, want %q", tt.name, got, tt.want)
		}
	}
}
