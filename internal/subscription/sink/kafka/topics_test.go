package kafka

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/subscription"
)

// restrictedCluster has topics that the user may not describe, write or create.
type restrictedCluster struct{ Cluster }

func (restrictedCluster) Topic(_ context.Context, name string) (*kafka.Topic, error) {
	switch name {
	case "hidden":
		return nil, kerr.TopicAuthorizationFailed
	case "readonly":
		return &kafka.Topic{Partitions: 1, AuthorizedOperations: []string{"READ", "DESCRIBE"}}, nil
	case "open":
		return &kafka.Topic{Partitions: 1}, nil
	}
	return nil, nil
}

func (restrictedCluster) Create(_ context.Context, name string, _ int, _ map[string]string) error {
	reasons := map[string]error{"web.app": kerr.InvalidTopicException, "policy": kerr.PolicyViolation, "down": kerr.InvalidReplicationFactor}
	return fmt.Errorf("cannot create topic %s: %w", name, reasons[name])
}

// TestComputedTopicFaults checks that an unusable topic name from an event does not stop the other streams.
func TestComputedTopicFaults(t *testing.T) {
	l, err := openOn((&testBroker{t: t, address: "k:9092"}).subscription(`topic: "{data.to}", cursors: mine`), restrictedCluster{})
	if err != nil {
		t.Fatal(err)
	}
	*l.lane(simulated) = laneState{producer: &kafka.Producer{}, checkpoint: &checkpoint{}}
	for name, want := range map[string]subscription.Fault{
		"mine": subscription.FaultEvent, "gesta-cursors": subscription.FaultEvent, "__consumer_offsets": subscription.FaultEvent,
		"web.app": subscription.FaultEvent, "hidden": subscription.FaultUnknown, "readonly": subscription.FaultUnknown,
		"policy": subscription.FaultUnknown, "down": subscription.FaultSink,
	} {
		err := (&sink{TxSink: l, t: t, lane: simulated}).try(testEvent{"A", "a", `{"to":"` + name + `"}`})
		if f := (*subscription.Failure)(nil); !errors.As(err, &f) || f.Fault != want {
			t.Errorf("%s: got %#v, want fault %d", name, err, want)
		}
	}
	// A marker in a forbidden topic would prevent the lane from acquiring its transactional ID.
	if parts, err := l.topics.allPartitions(t.Context(), []string{"hidden", "readonly", "open"}); err != nil || len(parts) != 1 || parts[0].Topic != "open" {
		t.Errorf("got the partitions %v, %v", parts, err)
	}
}

func TestCheckpointTopicWithUnknownSettings(t *testing.T) {
	for reason, usable := range map[error]bool{kafka.ErrSettingsUnsupported: true, kafka.ErrSettingsDenied: false, kerr.RequestTimedOut: false} {
		if err := checkCheckpointTopic("t", &kafka.Topic{Partitions: partitions, SettingsErr: reason}); (err == nil) != usable {
			t.Errorf("%v: %v", reason, err)
		}
	}
}
