package webui

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestMemory(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m slowAnswer[int]
		ask := func(answer int, after time.Duration, err error) int {
			t.Helper()
			waitCtx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			got, problem := m.request(t.Context(), func(context.Context) (int, error) {
				time.Sleep(after)
				return answer, err
			})(waitCtx)
			if got == nil {
				if !errors.Is(problem, err) {
					t.Errorf("ask = %v, want %v", problem, err)
				}
				return -1
			}
			return *got
		}
		for _, tt := range []struct {
			answer int
			after  time.Duration
			want   int
		}{
			{1, 2 * time.Second, -1}, // nothing is known yet
			{2, 0, 2},
			{3, 5 * time.Second, 2}, // the previous answer
		} {
			if got := ask(tt.answer, tt.after, nil); got != tt.want {
				t.Errorf("answer %d after %s = %d, want %d", tt.answer, tt.after, got, tt.want)
			}
			if tt.want < 0 {
				time.Sleep(tt.after)
			}
		}
		time.Sleep(10 * time.Second)
		if got := ask(4, 2*time.Second, nil); got != 3 {
			t.Errorf("the answer that came late is not remembered: got %d, want 3", got)
		}
		time.Sleep(2 * maxAnswerAge)
		if got := ask(5, 2*time.Second, nil); got != -1 {
			t.Errorf("an old answer is shown: %d", got)
		}
		if got := ask(0, 0, context.DeadlineExceeded); got != -1 {
			t.Errorf("an error = %d", got)
		}
		time.Sleep(time.Minute)
	})
}
