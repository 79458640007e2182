package kafka

import (
	"context"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestAcquireFencesPreviousOwner checks that the new owner of an ID finds all earlier commits before its marker, and that
// the previous owner can commit nothing more.
func TestAcquireFencesPreviousOwner(t *testing.T) {
	c := cluster(t)
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	if err := c.Create(ctx, "t", 2, nil); err != nil {
		t.Fatal(err)
	}
	reader, err := c.Read("t", map[int32]Position{0: Start, 1: Start})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	parts := []Partition{{"t", 0}, {"t", 1}}
	one := func(p *Producer, value string) error {
		return p.Commit([]*kgo.Record{{Topic: "t", Key: []byte("k"), Value: []byte(value)}})
	}
	first, _ := acquireWithRetry(t, c, parts) // the broker must first create its transaction state topic
	for _, value := range []string{"a", "b"} {
		if err := one(first, value); err != nil {
			t.Fatal(err)
		}
	}
	second, mark, err := c.Acquire(ctx, "id", parts)
	if err != nil {
		t.Fatal(err)
	}
	defer second.Close()
	if err := one(first, "late"); err == nil || !first.Expired() {
		t.Errorf("commit by a fenced producer: %v, over: %v", err, first.Expired())
	}
	if err := one(second, "c"); err != nil {
		t.Error(err)
	}
	var before, after []string
	marks := map[int32]bool{}
	for len(after) == 0 || len(marks) < 2 {
		records, err := reader.Next(ctx)
		if err != nil {
			t.Fatalf("%v; before the mark %q, after it %q, marks %v", err, before, after, marks)
		}
		for _, r := range records {
			switch {
			case mark.Is(r):
				marks[r.Partition] = true
			case r.Attrs.IsControl():
			case marks[r.Partition]:
				after = append(after, string(r.Value))
			default:
				before = append(before, string(r.Value))
			}
		}
	}
	if len(before) != 2 || len(after) != 1 || after[0] != "c" {
		t.Errorf("before the mark %q, after it %q", before, after)
	}
}
