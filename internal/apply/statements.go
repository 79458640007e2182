package apply

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// anyType is the key of the custom statements for event types that have none of their own.
const anyType = "*"

// statementKey returns the key of the custom statements that run for an event type. The subscription must have a SQL
// sink.
func statementKey(spec *resource.Subscription, typ string) string {
	if _, own := spec.To.TableMapping().Statements[typ]; own || strings.HasPrefix(typ, "gesta.") {
		return typ
	}
	return anyType
}

// unusedStatements returns a warning for each custom statement whose event type the subscription excludes, or that none
// of its topics' recent events has.
func (sc *subscriptionChecker) unusedStatements(
	ctx context.Context, spec *resource.Subscription, by event.SchemaView,
) (notes []string) {
	table := spec.To.TableMapping()
	if table == nil || len(table.Statements) == 0 {
		return nil
	}
	seen := map[string]bool{}
	for topic := range sc.log.Topics {
		if spec.Reads(topic) && ctx.Err() == nil {
			newestTypes(ctx, sc.log, topic, seen)
		}
	}
	known := slices.Sorted(maps.Keys(seen))
	for _, name := range slices.Sorted(maps.Keys(table.Statements)) {
		occurs := slices.ContainsFunc(by.WithAliases(nil, toBytes([]string{name})), func(n []byte) bool { return seen[string(n)] })
		switch {
		case name == anyType || name == event.Tombstone:
		case len(spec.Types) > 0 && !slices.Contains(spec.Types, name):
			notes = append(notes, "warning: the statement for "+name+" never runs, because types does not list it")
		case !occurs && len(seen) > 0 && ctx.Err() == nil:
			notes = append(notes, "warning: there is a statement for "+name+", but none of the latest events has that type"+suggest.DidYouMean(name, known))
		}
	}
	return notes
}
