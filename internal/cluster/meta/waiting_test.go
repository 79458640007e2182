package meta

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/test/testkit"
)

// A change that timed out waiting for a leader is not applied once there is one. The waiting list is bounded.
func TestTimedOutChangeIsNotAppliedLater(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		g := &testGroup{metas: map[uint64]*Meta{}}
		m := g.start(t, 1, crashfs.New(1), nil)
		defer func() {
			for _, m := range g.metas {
				_ = m.Close()
			}
		}()
		waiting, leave := context.WithCancel(t.Context())
		defer leave()
		refused := make(chan error)
		for i := range maxWaiting + 1 {
			go func() {
				_, err := m.EnsureTopic(waiting, fmt.Sprint("refused-", i), Layout{})
				refused <- err
			}()
		}
		wantCode(t, <-refused, errs.Busy)
		leave()
		for range maxWaiting {
			wantCode(t, <-refused, errs.NoLeader)
		}
		g.start(t, 2, crashfs.New(2), nil)
		testkit.Eventually(t, "a topic is made", func() bool {
			l := g.leader()
			if l == nil {
				return false
			}
			_, err := l.EnsureTopic(t.Context(), "wanted", Layout{})
			return err == nil
		})
		for _, m := range g.metas {
			if topics, _ := m.Topics("refused", "", 10); len(topics) > 0 {
				t.Errorf("rejected changes were applied: %v", topics)
			}
		}
	})
}
