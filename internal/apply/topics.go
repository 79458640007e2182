package apply

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// topicChecker is the checker of topics.
type topicChecker struct {
	baseChecker
	log             Log
	handlerService  func(kind string) string
	snapshotType    func(kind string) (state string, version uint32)
	estimateRemoval func(ctx context.Context, topic string, k *resource.RetentionPolicy) (Removal, error)
	trySource       tryFunc
}

func (*topicChecker) connection(d *resource.Declaration) *connection {
	if !d.IsExternal() {
		return nil
	}
	return &connection{field: "kafka"}
}

func (tc *topicChecker) try(
	ctx context.Context, r *resource.Resource, by event.SchemaView, timeout time.Duration,
) ([]string, error) {
	return tc.trySource(ctx, r, by, timeout)
}

func (tc *topicChecker) planDeletion(ctx context.Context, r *resource.Resource, p *deletionPlan) {
	p.warnReaders("these readers depend on the topic", p.readers.of(ctx, r.Name))
	for _, name := range p.readers.constraintsOf(r.Name) {
		p.warn(name + " is deleted with the topic")
	}
	for name, events := range tc.log.Topics {
		if name == r.Name && events > 0 { // Log.DeleteTopic would fail
			p.result.Obstacles = append(p.result.Obstacles, fmt.Sprintf("topic %s is not empty; "+
				"to delete it with its events, run `gesta topics delete %s --with-events`", name, name))
		}
	}
}

// delete deletes the topic, which also deletes its resource.
func (tc *topicChecker) delete(ctx context.Context, d *deletion) error {
	if err := d.checkVersion(); err != nil {
		return err
	}
	return tc.log.DeleteTopic(ctx, admin.CallerOf(ctx), d.name)
}
