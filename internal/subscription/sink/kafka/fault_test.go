package kafka

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/subscription"
)

// TestFaults checks the classification and the hint for Kafka error codes.
func TestFaults(t *testing.T) {
	k := &kafkaFor{t: t, address: "k:9092"}
	for _, c := range []struct {
		declared string
		err      error
		fault    subscription.Fault
		words    string
	}{
		{"", kerr.MessageTooLarge, subscription.FaultSize, "max.message.bytes"},
		{"", kerr.InvalidRecord, subscription.FaultEvent, "requires a record key"},
		{"", kerr.InvalidTimestamp, subscription.FaultReceiver, "clock"},
		{", timestamp: time", kerr.InvalidTimestamp, subscription.FaultEvent, ""},
		{"", kerr.UnsupportedForMessageFormat, subscription.FaultReceiver, "compression: none"},
		{"", kerr.UnsupportedCompressionType, subscription.FaultReceiver, "compression: none"},
		{"", kerr.TopicAuthorizationFailed, subscription.FaultReceiver, "needs Write and Describe"},
		{"", kerr.NotEnoughReplicas, subscription.FaultReceiver, ""},
		{"", kerr.RequestTimedOut, subscription.FaultReceiver, ""},
		{"", errors.New("no route to pa55word"), subscription.FaultReceiver, "no route to ***"},
	} {
		s := k.subscription("topic: t" + c.declared)
		common, err := newCommon(s, configuredCluster{})
		if err != nil {
			t.Fatal(err)
		}
		common.secrets = redact.Of("pa55word")
		var f *subscription.Failure
		if err := common.failure(fmt.Errorf("produced: %w", c.err)); !errors.As(err, &f) || f.Fault != c.fault || !strings.Contains(f.Words, c.words) {
			t.Errorf("%v%s: %+v, want fault %d and %q", c.err, c.declared, f, c.fault, c.words)
		}
	}
}
