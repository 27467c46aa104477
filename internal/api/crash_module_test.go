package api_test

import (
	"errors"
	"strings"
	"testing"

	"symkeep/internal/api"
	"symkeep/internal/catalog"
)

func TestNameModules(t *testing.T) {
	for choices, want := range map[string]string{
		"jni123.so=libjni.so":            "libjni.so|app --a=b|known",
		"/tmp/JNI123.so=build/libjni.so": "libjni.so|app --a=b|known",
		"app --a=b=app":                  "jni123.so|app|known",
		"jni123.so=a,a=b":                `any module in the crash that is missing an ID; expected a name such as "jni123.so", "app --a=b"`,
		"known=app":                      "any module in the crash that is missing an ID",
		"jni123.so":                      "expected NAME=FILE",
		"jni123.so=":                     "expected NAME=FILE",
	} {
		c := api.Crash{Modules: []api.CrashModule{{Name: "jni123.so"}, {Name: "app --a=b"}, {Name: "known", Keys: []api.ModuleKey{{}}}}}
		err := c.NameModules(strings.Split(choices, ","))
		got := c.Modules[0].Name + "|" + c.Modules[1].Name + "|" + c.Modules[2].Name
		if errors.Is(err, catalog.ErrInvalid) {
			got = err.Error()
		}
		if !strings.Contains(got, want) {
			t.Errorf("NameModules(%q) = %s, want %s", choices, got, want)
		}
	}
}
