package readside

import (
	"context"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/resource"
)

// snapshotType is the type of the snapshots from which entities are loaded after compaction.
const snapshotType = codec.StateType + "/0"

// unlimitedHold is the retention hold of read sides when compaction is enabled, so that they miss no events.
const unlimitedHold = resource.Duration(10 * 365 * 24 * time.Hour)

// addCompaction adds the entity topic's retention policy to q. If the settings disable compaction, it removes the
// policy set earlier, but leaves any other policy in place.
func (c *reconciler) addCompaction(ctx context.Context, q *gestav1.ApplyResourcesRequest) error {
	list, err := c.resources.ListResources(ctx, &gestav1.ListResourcesRequest{Kind: resource.KindTopic})
	if err != nil {
		return err
	}
	spec, err := chiefofstate.TopicSpec(list, chiefofstate.Topic)
	if err != nil {
		return err
	}
	switch was := spec.Keep; {
	case c.retained > 0:
		spec.Keep = &resource.RetentionPolicy{State: snapshotType, States: c.retained}
	case was != nil && was.State == snapshotType && was.States > 0:
		spec.Keep = nil
	default:
		return nil
	}
	return chiefofstate.AddTopic(q, chiefofstate.Topic, spec)
}
