package kafka

import (
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/gesta-db/gesta/internal/resource"
)

func TestFetchedTimestamp(t *testing.T) {
	const millis = 1755933141855
	for given, valid := range map[int64]bool{millis: true, 0: true, -1: false, millis*1e3 + 875: false, millis * 1e3: false, millis * 1e6: false} {
		got := Timestamp(&kgo.Record{Timestamp: time.Unix(0, given*1e6)}) // the library's conversion, which can overflow
		if got.IsZero() == valid || valid && got.UnixMilli() != given {
			t.Errorf("timestamp %d became %v", given, got)
		}
	}
}

// TestDeliveryTimeout checks that an attempt to write to unreachable brokers ends, regardless of a record's timestamp.
func TestDeliveryTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &Cluster{config: &resource.KafkaCluster{Brokers: []string{"127.0.0.1:1"}}}
		unreachable := kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) {
			<-ctx.Done()
			return nil, ctx.Err()
		})
		record := func() *kgo.Record { return &kgo.Record{Topic: "t", Timestamp: time.Now().Add(time.Hour)} }
		client, err := c.connect(Role{}, unreachable)
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if err := client.ProduceSync(t.Context(), record()).FirstErr(); !errors.Is(err, kgo.ErrRecordTimeout) {
			t.Errorf("ProduceSync returned %v", err)
		}
		w, err := c.Write(unreachable)
		if err != nil {
			t.Fatal(err)
		}
		defer w.Close()
		if err := w.Write(t.Context(), []*kgo.Record{record()}); !errors.Is(err, kgo.ErrRecordTimeout) {
			t.Errorf("Write returned %v", err)
		}
	})
}
