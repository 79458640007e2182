package cluster

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
)

// Groups are checked concurrently. Otherwise, with many groups, the first results would be stale by the end.
func TestGroupsAreCheckedConcurrently(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
	defer cancel()
	groups := []uint32{0, 1, 2, 3}
	var all sync.WaitGroup
	all.Add(len(groups))
	asked := make(chan struct{})
	go func() { all.Wait(); close(asked) }()
	err := forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		all.Done()
		select {
		case <-asked:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		}
	})
	if err != nil {
		t.Errorf("groups were not checked concurrently: %v", err)
	}

	no := errors.New("no")
	err = forEachGroup(ctx, groups, func(ctx context.Context, number uint32) error {
		if number == 2 {
			return no
		}
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, no) {
		t.Errorf("with one failing group, got %v", err)
	}
}
