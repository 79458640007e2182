package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/connector/kafka"
)

// script drives the producers of one ID. Each topic has one partition, and the topic "full" rejects all records.
type script struct {
	*Simulation
	t        *testing.T
	process  *Process
	cluster  *kafka.Cluster
	producer *kafka.Producer
}

func runScript(t *testing.T, name string, steps func(s *script)) {
	t.Run(name, func(t *testing.T) {
		for _, legacy := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s := &script{Simulation: NewSimulation(1, map[string]int32{"a": 1, "b": 1, "full": 1}), t: t}
				defer s.Stop()
				s.LegacyProtocol, s.Rejects = legacy, map[kafka.Partition]error{{Topic: "full"}: kerr.MessageTooLarge}
				s.restartProcess()
				s.mustTakeOver()
				steps(s)
			})
		}
	})
}

func (s *script) restartProcess() {
	s.process = s.Process("producer")
	s.cluster = s.process.Cluster()
}

func (s *script) takeOver(topics ...string) (err error) {
	var written []kafka.Partition
	for _, topic := range topics {
		written = append(written, kafka.Partition{Topic: topic})
	}
	s.process.Run(func(ctx context.Context) { s.producer, _, err = s.cluster.TakeOver(ctx, "id", written) })
	return err
}

func (s *script) mustTakeOver(topics ...string) {
	s.t.Helper()
	if err := s.takeOver(topics...); err != nil {
		s.t.Fatal(err)
	}
}

// write runs a transaction that writes a value to each topic.
func (s *script) write(value string, topics ...string) (err error) {
	var records []*kgo.Record
	for _, topic := range topics {
		records = append(records, &kgo.Record{Topic: topic, Value: []byte(value)})
	}
	s.process.Run(func(context.Context) { err = s.producer.Commit(records) })
	return err
}

// loseMarker runs a transaction whose marker does not reach topic a.
func (s *script) loseMarker(value string, topics ...string) {
	s.t.Helper()
	done := false
	s.process.Run(func(context.Context) {}) // writes the earlier markers
	s.Logf = func(format string, args ...any) {
		if len(args) > 1 && strings.HasPrefix(args[1].(string), "ends the transaction") {
			s.Leaderless, done = map[kafka.Partition]bool{{Topic: "a"}: true}, true
		}
	}
	err := s.write(value, topics...)
	if s.Leaderless, s.Logf = nil, nil; !done {
		s.t.Fatalf("the transaction was not ended: %v", err)
	}
}

// openForeign opens another producer's transaction in topic a, which hides later ones, and returns its end.
func (s *script) openForeign() (abort func()) {
	h, _ := s.Acquire(foreignID)
	if _, err := s.Produce(h, kafka.Partition{Topic: "a"}, 0, []Record{{}}); err != nil {
		s.t.Fatal(err)
	}
	return func() {
		_, _ = s.Abort(h)
		s.Settle()
	}
}

func (s *script) expectHanging(want bool) {
	s.t.Helper()
	<-time.After(time.Minute) // in virtual time
	var got bool
	if s.process.Run(func(ctx context.Context) { got = s.producer.Hanging(ctx) }); got != want {
		s.t.Errorf("Hanging returned %t, want %t", got, want)
	}
}

// expect verifies that topic a is not blocked and has the given committed values.
func (s *script) expect(want string) {
	s.t.Helper()
	a, got := kafka.Partition{Topic: "a"}, ""
	s.Committed(a, 0, s.End(a), func(_ int64, r *Record) { got += string(r.Value) })
	if got != want || s.Stable(a) != s.End(a) {
		s.t.Errorf("consumers read %q up to offset %d of %d, want %q", got, s.Stable(a), s.End(a), want)
	}
	s.expectHanging(false)
}

func TestLostMarkers(t *testing.T) {
	runScript(t, "two in a row", func(s *script) {
		abort := s.openForeign()
		s.loseMarker("1", "a")
		s.loseMarker("2", "a")
		s.expectHanging(false)
		abort()
		s.expectHanging(true)
		s.mustTakeOver("a")
		s.expect("12")
	})
	runScript(t, "a commit before an abort", func(s *script) {
		s.loseMarker("1", "a")
		_ = s.write("2", "a", "full")
		s.mustTakeOver("a")
		s.expect("1")
	})
	runScript(t, "a hidden commit before an abort", func(s *script) {
		abort := s.openForeign()
		s.loseMarker("1", "a")
		_ = s.write("2", "a", "full")
		abort()
		s.expectHanging(true) // a Kafka-backed topic writes the first record again
		if err := s.takeOver("a"); err == nil || !strings.Contains(err.Error(), "may have discarded") {
			s.t.Errorf("TakeOver returned %v, want a report of the loss", err)
		}
		s.mustTakeOver("a")
	})
	runScript(t, "a commit in an earlier topic", func(s *script) {
		abort := s.openForeign()
		s.loseMarker("1", "a")
		_ = s.write("2", "b", "full")
		abort()
		s.expectHanging(true)
		s.mustTakeOver("b")
		s.expect("1")
	})
	runScript(t, "an abort", func(s *script) {
		s.loseMarker("1", "a", "full")
		s.expectHanging(true)
		s.mustTakeOver("b")
		s.expect("")
	})
	for name, hidden := range map[string]bool{"an abort before a commit": false, "a hidden abort before a commit": true} {
		runScript(t, name, func(s *script) {
			abort := func() {}
			if hidden {
				abort = s.openForeign()
			}
			s.loseMarker("1", "a", "full")
			if s.write("2", "a") != nil {
				s.mustTakeOver("a")
				_ = s.write("2", "a")
			}
			abort()
			s.expect("2")
		})
	}
	runScript(t, "an abort before a commit in another partition", func(s *script) {
		s.loseMarker("1", "a", "full")
		record := &kgo.Record{Topic: "b", Partition: kafka.ForcePartition(0)}
		s.process.Run(func(context.Context) { _ = s.producer.Commit([]*kgo.Record{record}) })
		s.restartProcess()
		s.mustTakeOver("a")
		s.expect("")
	})
	runScript(t, "a takeover that fails after it has fenced", func(s *script) {
		if s.LegacyProtocol {
			return // such a broker cannot tell another process the outcome
		}
		s.loseMarker("1", "a")
		s.restartProcess()
		s.process.Run(func(ctx context.Context) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			s.Logf = func(format string, args ...any) {
				if strings.Contains(fmt.Sprintf(format, args...), "takes the id") {
					cancel()
				}
			}
			if _, _, err := s.cluster.TakeOver(ctx, "id", []kafka.Partition{{Topic: "a"}}); err == nil {
				s.t.Error("the takeover has not failed")
			}
		})
		s.Logf = nil
		s.mustTakeOver("a")
		s.expect("1")
	})
	runScript(t, "another partition without a leader", func(s *script) {
		s.process.Run(func(ctx context.Context) { s.producer, _, _ = s.cluster.Acquire(ctx, "id", nil) })
		_ = s.write("1", "b")
		s.Leaderless = map[kafka.Partition]bool{{Topic: "b"}: true}
		record := &kgo.Record{Topic: "a", Partition: kafka.ForcePartition(0), Value: []byte("2")}
		s.process.Run(func(context.Context) {
			if err := s.producer.Commit([]*kgo.Record{record}); err != nil {
				s.t.Error(err)
			}
		})
		s.Leaderless = nil
		s.Settle()
		s.expect("2")
	})
	runScript(t, "a takeover without a leader", func(s *script) {
		s.loseMarker("1", "a", "full")
		s.restartProcess()
		s.Leaderless = map[kafka.Partition]bool{{Topic: "a"}: true}
		if err := s.takeOver("a"); !errors.Is(err, kerr.LeaderNotAvailable) {
			s.t.Errorf("TakeOver returned %v", err)
		}
		s.Leaderless = nil
		s.mustTakeOver("a")
		s.expect("")
	})
	runScript(t, "a commit and an abort that cannot be separated", func(s *script) {
		abort := s.openForeign()
		s.loseMarker("1", "a")
		s.loseMarker("2", "a", "full")
		abort()
		for range 2 {
			if a := (kafka.Partition{Topic: "a"}); s.takeOver("a") == nil || s.Stable(a) == s.End(a) {
				s.t.Error("the takeover gave both transactions the same outcome")
			}
		}
	})
}
