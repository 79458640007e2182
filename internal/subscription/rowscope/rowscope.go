package rowscope

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Sink is a subscription that writes to a table or to Redis.
type Sink struct {
	Name string
	Spec *resource.Subscription
}

// Sinks parses the subscriptions that write to a table or to Redis, except for rebuilds.
func Sinks(subscriptions []resource.Resource) (all []Sink) {
	for _, r := range subscriptions {
		if s, err := r.Subscription(); err == nil && isSink(r.Name, s) {
			all = append(all, Sink{r.Name, s})
		}
	}
	return all
}

func isSink(name string, s *resource.Subscription) bool {
	_, isRebuild := subscription.RebuildTarget(name)
	return !isRebuild && s.To != nil && s.To.TableMapping() != nil
}

// Warning describes how a tombstone can delete other streams' rows from a subscription's sink, and how to prevent it.
// It returns "" if the definitions show no such risk. all lists every sink.
func Warning(name string, s *resource.Subscription, all []Sink) string {
	if !isSink(name, s) {
		return ""
	}
	columns := matchedColumns(s)
	values := slices.Collect(maps.Values(columns))
	if !slices.ContainsFunc(values, func(v *filter.Value) bool { return v.Reads("key") }) {
		return "" // a tombstone deletes nothing, which the receipt reports
	}
	if other := sharingSubscription(s, columns, all); other != "" {
		return fmt.Sprintf("when a stream is deleted or erased, subscription %s can also delete what subscription %s has "+
			"written to %s for other streams; to keep that data, give each its own table or prefix, and restart both from the start",
			name, other, s.To.TableMapping().Table)
	}
	missing := strings.Join(missingVariables(s, values), " and ")
	if missing == "" {
		return ""
	}
	if s.To.Redis != nil {
		return fmt.Sprintf("when a stream is deleted or erased, subscription %s also deletes the values of any other stream "+
			"with the same Redis key; to keep them, include the stream's whole %s in to.redis.key, "+
			`and run "gesta subscriptions rebuild %[1]s"`, name, missing)
	}
	return fmt.Sprintf("when a stream is deleted or erased, subscription %s deletes all rows of table %s with the same "+
		"value of %s, including any rows of other streams; to keep or restore them, add the stream's whole %s to upsert, "+
		`name a new table, run "gesta subscriptions restart %[1]s --from start", and drop the old table`,
		name, s.To.TableMapping().Table, strings.Join(slices.Sorted(maps.Keys(columns)), " and "), missing)
}

// matchedColumns returns the key columns that can be computed from a tombstone, by name.
func matchedColumns(s *resource.Subscription) map[string]*filter.Value {
	language := filter.NewValues(s.WithState)
	columns := map[string]*filter.Value{}
	for name, c := range s.To.TableMapping().Upsert {
		v, err := language.Value(string(c.Value), name)
		if err != nil { // it uses the item of a list
			continue
		}
		if same, _ := v.IsConstantPerStream(); same {
			columns[name] = v
		}
	}
	return columns
}

// missingVariables returns the parts of a stream's name that the columns need in order to match only that stream.
func missingVariables(s *resource.Subscription, columns []*filter.Value) (missing []string) {
	needed := []string{"key"}
	if topics := s.Patterns(); len(topics) != 1 || strings.Contains(topics[0], "*") {
		needed = []string{"topic", "key"}
	}
	for _, variable := range needed {
		if !slices.ContainsFunc(columns, func(v *filter.Value) bool { return v.Preserves(variable) }) {
			missing = append(missing, variable)
		}
	}
	return missing
}

// sharingSubscription returns the name of a subscription whose rows from other topics can match the columns, or "".
func sharingSubscription(s *resource.Subscription, columns map[string]*filter.Value, all []Sink) string {
	for _, sink := range all {
		other := sink.Spec
		if SameTable(s.To, other.To) && !slices.Equal(s.Patterns(), other.Patterns()) && !excludesRows(columns, other) {
			return sink.Name
		}
	}
	return ""
}

// excludesRows reports whether the topic or a string literal keeps the columns from matching another subscription's rows.
func excludesRows(columns map[string]*filter.Value, other *resource.Subscription) bool {
	for name, theirs := range matchedColumns(other) {
		ours := columns[name]
		if ours == nil {
			continue
		}
		keepsKeys := ours.Preserves("key") && theirs.Preserves("key")
		isLabel := keepsKeys || len(ours.Variables()) == 0
		if ours.Preserves("topic") || isLabel && !slices.Equal(ours.Strings(), theirs.Strings()) {
			return true
		}
	}
	return false
}
