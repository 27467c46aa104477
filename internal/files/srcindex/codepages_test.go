package srcindex

import "testing"

func TestAddSpellings(t *testing.T) {
	keys := map[string]string{"a.c": "plain", "Größe.c": "German", "Жук.c": "beetle", "Лук.c": "onion", "表.c": "table"}
	addSpellings(keys)
	for path, want := range map[string]string{
		"a.c": "plain", "Größe.c": "German", "Gr\xf6\xdfe.c": "German", "\xc6\xf3\xea.c": "beetle", "???.c": "", "\x95\\.c": "table", "?.c": "table",
	} {
		if keys[path] != want {
			t.Errorf("%q has the key %q, want %q", path, keys[path], want)
		}
	}
}
