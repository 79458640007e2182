package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TestFaults checks the classification and the hint for Kafka error codes.
func TestFaults(t *testing.T) {
	k := &testBroker{t: t, address: "k:9092"}
	for _, c := range []struct {
		declared string
		err      error
		fault    subscription.Fault
		words    string
	}{
		{"", kerr.MessageTooLarge, subscription.FaultSize, "max.message.bytes"},
		{"", kerr.InvalidRecord, subscription.FaultEvent, "requires a record key"},
		{"", kerr.InvalidTimestamp, subscription.FaultSink, "clock"},
		{", timestamp: time", kerr.InvalidTimestamp, subscription.FaultEvent, ""},
		{"", kerr.UnsupportedForMessageFormat, subscription.FaultSink, "compression: none"},
		{"", kerr.UnsupportedCompressionType, subscription.FaultSink, "compression: none"},
		{"", kerr.TopicAuthorizationFailed, subscription.FaultSink, "needs Write and Describe"},
		{"", kerr.NotEnoughReplicas, subscription.FaultSink, ""},
		{"", kerr.RequestTimedOut, subscription.FaultSink, ""},
		{"", errors.New("no route to pa55word"), subscription.FaultSink, "no route to ***"},
	} {
		s := k.subscription("topic: t" + c.declared)
		common, err := newBaseSink(s, nil)
		if err != nil {
			t.Fatal(err)
		}
		common.secrets = redact.Of("pa55word")
		var f *subscription.Failure
		if err := common.failure(fmt.Errorf("produced: %w", c.err)); !errors.As(err, &f) || f.Fault != c.fault || !strings.Contains(f.Message, c.words) {
			t.Errorf("%v%s: %+v, want fault %d and %q", c.err, c.declared, f, c.fault, c.words)
		}
	}
}
