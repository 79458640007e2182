package audit

import (
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
)

// BenchmarkCallers reports the throughput of 64 writers relative to a node without an audit resource: for a topic that
// records callers, and for another topic. Each ratio is the median of alternating rounds of b.N writes.
func BenchmarkCallers(b *testing.B) {
	b.Run("append", func(b *testing.B) {
		compare(b, func(u user, key string) error {
			_, err := u.Append(b.Context(), change("account", key))
			return err
		})
	})
	b.Run("command", func(b *testing.B) {
		compare(b, func(u user, key string) error {
			_, err := accounts.Send(b.Context(), u.Client, key, step{}, "")
			return err
		})
	})
}

func compare(b *testing.B, write func(u user, key string) error) {
	const rounds = 9
	var users [3]user
	for i := range users {
		config := testcluster.DefaultConfig(b)
		config.Limits = node.DefaultConfig().Limits
		n := testcluster.NewNode(b, config, node.WithFS(vfs.OS()))
		n.Start()
		users[i] = login(b, n, "billing")
		users[i].serve(accounts)
		measure(b, users[i], write)
	}
	users[1].apply(auditResource)
	users[2].apply("{kind: audit, name: main, callers: [other, 'shop-*'], topic: audit}")
	var recording, other []float64
	for round := range rounds {
		var seconds [len(users)]float64
		for turn := range users {
			i := (round + turn) % len(users)
			seconds[i] = measure(b, users[i], write).Seconds()
		}
		recording = append(recording, seconds[0]/seconds[1])
		other = append(other, seconds[0]/seconds[2])
	}
	slices.Sort(recording)
	slices.Sort(other)
	b.ReportMetric(recording[rounds/2], "recording/plain")
	b.ReportMetric(other[rounds/2], "other/plain")
	b.ReportMetric(0, "ns/op")
}

func measure(b *testing.B, u user, write func(u user, key string) error) time.Duration {
	const writers = 64
	began := time.Now()
	var wg sync.WaitGroup
	for writer := range writers {
		wg.Go(func() {
			key := fmt.Sprint(writer)
			for i := writer; i < b.N; i += writers {
				if err := write(u, key); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wg.Wait()
	return time.Since(began)
}
