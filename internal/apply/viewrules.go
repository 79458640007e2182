package apply

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkRule validates the expression in a field of a view's rule.
func checkRule(x *filter.Value, field string, v *resource.View) error {
	if err := checkRowReferences(x, v); err != nil {
		return err
	}
	_, column, _ := strings.Cut(field, ".set.")
	kind, _ := x.Kind()
	columnType := v.Columns[column].Type
	fitting, isRestricted := fittingKinds[columnType]
	if isRestricted && kind != filter.None && !slices.Contains(fitting, kind) {
		return fmt.Errorf("its value can never fit the column's type, %s; change one of the two", columnType)
	}
	return nil
}

// fittingKinds lists the kinds of values that each column type accepts, unless it accepts all.
var fittingKinds = map[string][]filter.Kind{
	"boolean":   {filter.Bool},
	"integer":   {filter.Number, filter.Text},
	"real":      {filter.Number, filter.Text},
	"decimal":   {filter.Number, filter.Text},
	"timestamp": {filter.Time, filter.Text},
}

// checkRowReferences rejects the uses of row that cannot do what they seem to.
func checkRowReferences(x *filter.Value, v *resource.View) error {
	columns := append(slices.Sorted(maps.Keys(v.Columns)), v.BuiltinColumns()...)
	for _, r := range x.References("row") {
		if len(r.Members) == 0 {
			continue
		}
		name := r.Members[0]
		switch {
		case !slices.Contains(columns, name):
			return fmt.Errorf("row has no column %.60q%s", name, suggest.DidYouMean(name, columns))
		case len(r.Members) == 1 && r.IsTest:
			return fmt.Errorf("has(row.%s) is always true; write row.%[1]s != null", name)
		case len(r.Members) > 1 && v.Columns[name].Type != "json":
			return fmt.Errorf("row.%s has no fields, because its type is not json", name)
		}
	}
	return nil
}

// ruleNotes warns about what may make the rules of a view compute other rows than intended.
func (vc *viewChecker) ruleNotes(ctx context.Context, v *resource.View, p *plan) (notes []string) {
	if len(v.Rules) == 0 {
		return nil
	}
	for _, r := range p.after.resources(resource.KindTopic) {
		if r.Name != v.Topic {
			continue
		}
		topic, err := r.Topic()
		if err == nil && topic.Keep != nil && removesEvents(topic.Keep) {
			notes = append(notes, "warning: retention or compaction deletes events of topic "+v.Topic+
				"; rows are then recomputed without them, "+ruleLoss)
		}
	}
	if !vc.access.IsAllowed(admin.CallerOf(ctx), authz.Read, []byte(v.Topic)) { // a suggestion reveals an event's type
		return notes
	}
	var types []string
	for _, r := range v.Rules {
		types = append(types, r.Types...)
	}
	slices.Sort(types)
	ctx, cancel := context.WithTimeout(ctx, applyTrialTimeout)
	defer cancel()
	seen := map[string]bool{}
	newestTypes(ctx, vc.log, v.Topic, seen)
	return append(notes, unseenTypeNotes(slices.Compact(types), seen, p.after.schemaView())...)
}

// removesEvents reports whether a policy expires or compacts events.
func removesEvents(k *resource.RetentionPolicy) bool { return k.Limited() || k.Newest || k.State != "" }
