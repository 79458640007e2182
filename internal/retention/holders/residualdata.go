package holders

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// residualData describes the data that a subscription has written to its sink and that erasing a stream does not
// remove, and how to remove it. It returns "" if Gesta knows of none. A consumer or webhook receives the deletion as an
// event and is responsible for acting on it.
func residualData(name string, s *resource.Subscription) string {
	to := s.To
	switch {
	case to == nil:
		return ""
	case to.Redis != nil && !identifiesStream(s, to.Redis.Key):
		return fmt.Sprintf("its Redis keys are not computed from the stream key alone; run \"gesta subscriptions rebuild %s\" to delete keys whose events no longer exist", name)
	case to.TableMapping() != nil:
		return residualRows(name, s, to.TableMapping())
	case to.Kafka != nil && !recordsKeyedByStream(s, to.Kafka):
		return "the topic or key of its Kafka records is computed from event data, so no tombstone can be sent for them; they remain until the Kafka topic's retention deletes them"
	case to.Kafka != nil:
		return "its Kafka records remain until the Kafka topic's compaction or retention deletes them"
	case to.HTTP != nil && to.HTTP.Body != "" && needsData(s, to.HTTP.Body):
		return "its webhook body is built from event data, which a tombstone does not have; notify the endpoint's owner that the data must be deleted"
	case to.Entity != nil && !slices.Contains(s.Types, event.Tombstone):
		return "it delivers events to entities, which are not notified of deletions; erase the data that they derived from the events"
	case to.ChiefOfState != nil:
		return "Chief of State read handlers are not notified of deletions; delete the data that read side " + to.ChiefOfState.ReadSide + " stores for the entity"
	}
	return ""
}

func residualRows(name string, s *resource.Subscription, t *resource.Table) string {
	if t.CommittedProjection {
		return "a Committed projection deletes the rows that have the stream's key; rebuild the syncable to delete the rows that are keyed by event data"
	}
	if strings.Contains(fmt.Sprint(t.Upsert, t.Statements[event.Tombstone]), "metadata."+resource.MetadataEntityKey) {
		return "a Committed syncable deletes the row that has the stream's key; rebuild the syncable to delete a row that has another key"
	}
	if len(t.Statements) > 0 {
		if _, has := t.Statements[event.Tombstone]; has {
			return ""
		}
		return "it has no statement for events of type " + event.Tombstone + "; delete the rows manually"
	}
	byStream, byData := len(t.Upsert) == 0, false
	for _, c := range t.Upsert {
		byStream, byData = byStream || identifiesStream(s, c.Value), byData || c.Value != "" && needsData(s, c.Value)
	}
	switch {
	case !byStream:
		return fmt.Sprintf("the rows of table %s are keyed by event data; run \"gesta subscriptions rebuild %s\" to delete rows whose events no longer exist", t.Table, name)
	case byData && t.Version != "":
		return fmt.Sprintf("the keys of the deleted rows of table %s contain event data and may remain in gesta_deleted; run \"gesta subscriptions rebuild %s\" to delete them", t.Table, name)
	}
	return ""
}

// skippedDeletionRemedy describes how to remove a stream's data from a sink that has not received its tombstone.
func skippedDeletionRemedy(name string, s *resource.Subscription) string {
	const manually = "delete the stream's data from its sink manually"
	if s.To == nil || s.To.TableMapping() == nil || s.IsMirror() {
		return manually
	}
	return fmt.Sprintf("run \"gesta subscriptions rebuild %s\", or %s", name, manually)
}

// recordsKeyedByStream reports whether the Kafka topic and key of a stream's records can be computed from a tombstone.
func recordsKeyedByStream(s *resource.Subscription, to *resource.Kafka) bool {
	for _, x := range resource.Template(to.Topic).All() {
		if x != "" && needsData(s, resource.Expression(x)) {
			return false
		}
	}
	return identifiesStream(s, to.Key)
}

// identifiesStream reports whether an expression identifies an event's stream. The empty expression does.
func identifiesStream(s *resource.Subscription, x resource.Expression) bool {
	if x == "" {
		return true
	}
	v, err := filter.NewValues(s.WithState).Value(string(x), "")
	if err != nil {
		return false
	}
	same, named := v.IsConstantPerStream()
	return same && named
}

func needsData(s *resource.Subscription, x resource.Expression) bool {
	v, err := filter.NewValues(s.WithState).Value(string(x), "")
	return err != nil || v.Reads("data")
}

// isRekeyed reports whether a derived topic's keys differ from those of its input, so that erasures do not propagate to
// it.
func isRekeyed(s *resource.Source) bool { return s.Events.Key != "" || s.Events.Split != "" }

// derivedResidualData is the equivalent of residualData for a derived topic. A definition does not show that a source
// has propagated an erasure, so the result must not claim it.
func derivedResidualData(s *resource.Source) string {
	if isRekeyed(s) {
		return "its derived events have different keys; erase the events derived from this stream in topic " + s.Topic
	}
	return fmt.Sprintf("topic %s may still have events derived from this stream; "+
		"run \"gesta erasures %[1]s\" to check whether the erasure has reached them", s.Topic)
}
