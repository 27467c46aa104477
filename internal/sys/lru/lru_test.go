package lru_test

import (
	"math/rand/v2"
	"slices"
	"testing"

	"symkeep/internal/sys/lru"
)

// TestMap compares a Map with a slice, oldest first. Each number is its own key, value and cost.
func TestMap(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var m lru.Map[int64, int64]
	var model []int64
	cost := func() (sum int64) {
		for _, n := range model {
			sum += n
		}
		return sum
	}
	for step := range 5000 {
		n := random.Int64N(10)
		others := slices.DeleteFunc(slices.Clone(model), func(other int64) bool { return other == n })
		want := len(others) < len(model)
		got, found := n, want
		switch random.IntN(6) {
		case 0:
			got, found = m.Get(n)
			if want {
				model = append(others, n)
			}
		case 1:
			got, found = m.Peek(n)
		case 2:
			got, found = m.Delete(n)
			model = others
		case 3:
			var oldest []int64
			for cost() > 5*n {
				oldest, model = append(oldest, model[0]), model[1:]
			}
			if deleted := m.Trim(5 * n); !slices.Equal(deleted, oldest) {
				t.Fatalf("step %d: Trim(%d) = %v, want %v", step, 5*n, deleted, oldest)
			}
		default:
			m.Put(n, n, n)
			model = append(others, n)
		}
		if all := slices.Collect(m.Values()); found != want || found && got != n || !slices.Equal(all, model) || m.Cost() != cost() || m.Len() != len(model) {
			t.Fatalf("step %d with %d: got %d, %t and the values %v of cost %d, want %t and %v", step, n, got, found, all, m.Cost(), want, model)
		}
	}
}
