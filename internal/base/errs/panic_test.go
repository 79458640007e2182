package errs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"unicode/utf8"
)

func TestGuard(t *testing.T) {
	if err := Guard(func() error { return context.Canceled }); !errors.Is(err, context.Canceled) || AsPanic(err) != nil {
		t.Errorf("an ordinary error became %v", err)
	}
	for _, value := range []any{"text", context.Canceled, New(Invalid, "coded"), "\xff" + strings.Repeat("é", 1<<20)} {
		err := fmt.Errorf("wrapped: %w", Guard(func() error { panic(value) }))
		p := AsPanic(err)
		if p == nil || p.Value != value || !strings.Contains(p.Stack, "TestGuard") {
			t.Fatalf("%.80q does not carry the value and the stack", err)
		}
		if CodeOf(err) != Internal || errors.Is(err, context.Canceled) {
			t.Errorf("%.80q can be mistaken for its panic value", err)
		}
		if text := err.Error(); !utf8.ValidString(text) || len(text) > 2*maxPanicText {
			t.Errorf("%.80q does not fit in a status response", text)
		}
	}
}

func TestSupervisorStopsUntilResumed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var log bytes.Buffer
		s := NewSupervisor(slog.New(slog.NewTextHandler(&log, nil)))
		attempts := make(chan context.Context, 10)
		go s.Run(t.Context(), func(ctx context.Context) {
			attempts <- ctx
			<-ctx.Done()
		})
		first := <-attempts
		if Escalate(first, errors.New("ordinary")) || s.Err() != nil {
			t.Fatal("an ordinary error stopped the resource")
		}
		var group sync.WaitGroup
		for range 3 {
			group.Go(func() {
				defer Contain(context.WithoutCancel(first))
				panic("bug")
			})
		}
		group.Wait()
		synctest.Wait()
		if first.Err() == nil || AsPanic(s.Err()) == nil || len(attempts) > 0 || strings.Count(log.String(), "stack=") != 1 {
			t.Fatalf("cause %v, %d new attempts, log:\n%s", s.Err(), len(attempts), &log)
		}
		s.Resume()
		second := <-attempts
		Escalate(first, Guard(func() error { panic("late") }))
		if second.Err() != nil || s.Err() != nil {
			t.Errorf("a panic of the previous attempt undid Resume: %v", s.Err())
		}
	})
}
