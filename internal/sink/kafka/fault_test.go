package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/delivery"
	"github.com/gesta-db/gesta/internal/sink/secret"
)

// TestFaults: Kafka's codes say whose fault a failure is, and what a person can do.
func TestFaults(t *testing.T) {
	k := &kafkaFor{t: t, address: "k:9092"}
	for _, c := range []struct {
		declared string
		err      error
		fault    delivery.Fault
		words    string
	}{
		{"", kerr.MessageTooLarge, delivery.FaultSize, "max.message.bytes"},
		{"", kerr.InvalidRecord, delivery.FaultEvent, "requires a record key"},
		{"", kerr.InvalidTimestamp, delivery.FaultReceiver, "clock"},
		{", timestamp: time", kerr.InvalidTimestamp, delivery.FaultEvent, ""},
		{"", kerr.UnsupportedForMessageFormat, delivery.FaultReceiver, "compression: none"},
		{"", kerr.UnsupportedCompressionType, delivery.FaultReceiver, "compression: none"},
		{"", kerr.TopicAuthorizationFailed, delivery.FaultReceiver, "rights"},
		{"", kerr.NotEnoughReplicas, delivery.FaultReceiver, ""},
		{"", kerr.RequestTimedOut, delivery.FaultReceiver, ""},
		{"", errors.New("no route to pa55word"), delivery.FaultReceiver, "no route to ***"},
	} {
		s := k.subscription("topic: t" + c.declared)
		common, err := newCommon(s, declared{})
		if err != nil {
			t.Fatal(err)
		}
		common.words = secret.Of("pa55word")
		var f *delivery.Failure
		if err := common.failure(fmt.Errorf("produced: %w", c.err)); !errors.As(err, &f) || f.Fault != c.fault || !strings.Contains(f.Words, c.words) {
			t.Errorf("%v%s: %+v, want fault %d and %q", c.err, c.declared, f, c.fault, c.words)
		}
	}
}
