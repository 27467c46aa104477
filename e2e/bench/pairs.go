//go:build linux

package main

import (
	"math/rand/v2"
	"time"
)

// inPairs measures the sides 0 and 1 count times each. The order within a pair is random.
func inPairs(count int, measure func(pair, side int) (float64, error)) (results [2][]float64, _ error) {
	for pair := range count {
		for _, i := range rand.Perm(2) {
			result, err := measure(pair, i)
			if err != nil {
				return results, err
			}
			results[i] = append(results[i], result)
		}
	}
	return results, nil
}

// timePairs is inPairs for the elapsed seconds of symkeep and a peer.
func timePairs(count int, ours, theirs func(pair int) error) ([2][]float64, error) {
	return inPairs(count, func(pair, i int) (float64, error) {
		begun := time.Now()
		err := []func(int) error{ours, theirs}[i](pair)
		return time.Since(begun).Seconds(), err
	})
}
