// Package spelling compares words that people may have mistyped.
package spelling

import (
	"strings"
	"unicode"
)

// Distance returns the edit distance between a and b: the number of insertions, deletions, substitutions and swaps of adjacent bytes.
func Distance(a, b string) int {
	d := make([][]int, len(a)+1) // d[i][j] is the distance between a[:i] and b[:j]
	for i := range d {
		d[i] = make([]int, len(b)+1)
		for j := range d[i] {
			switch {
			case i == 0 || j == 0:
				d[i][j] = i + j
			case a[i-1] == b[j-1]:
				d[i][j] = d[i-1][j-1]
			default:
				d[i][j] = 1 + min(d[i-1][j], d[i][j-1], d[i-1][j-1])
			}
			swapped := i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1]
			if swapped {
				d[i][j] = min(d[i][j], d[i-2][j-2]+1)
			}
		}
	}
	return d[len(a)][len(b)]
}

// Closest returns the name that differs least from typed. Case only breaks a tie. It returns "" if there are no names.
func Closest(typed string, names []string) (best string) {
	word := strings.ToLower(typed)
	bestDistance := 0
	for _, name := range names {
		lower := strings.ToLower(name)
		d := 2 * Distance(word, lower)
		if strings.HasPrefix(lower, word) {
			d = min(d, 3) // a prefix match ranks between one and two typos
		}
		winsTie := d == bestDistance && strings.EqualFold(name, best) && Distance(typed, name) < Distance(typed, best)
		if best == "" || d < bestDistance || winsTie {
			best, bestDistance = name, d
		}
	}
	return best
}

// SameLetters reports whether a and b are equal apart from case, spaces and punctuation.
func SameLetters(a, b string) bool {
	return strings.EqualFold(letters(a), letters(b))
}

func letters(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsNumber(r) || unicode.IsMark(r) {
			return r
		}
		return -1
	}, s)
}
