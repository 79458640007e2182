package audit

import (
	"context"
	"encoding/json"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
)

// Access rules are the only resources whose definitions are recorded. They have no secrets, and their history is
// deleted with them. A request lists its rules too, because the record of its outcome can be missing.

// resultKey is the context key of the Fields to which a running call adds its results.
type resultKey struct{}

// RecordChange adds a stored change of an access rule to the outcome of the call that ctx belongs to. before is nil for
// a creation, and after for a deletion. It ignores other kinds of resources, and must not be called concurrently.
func RecordChange(ctx context.Context, before, after *resource.Resource) {
	result, audited := ctx.Value(resultKey{}).(Fields)
	if !audited {
		return
	}
	if before != nil {
		result.addRule("revoked", before.Kind, before.Name, before.Version().Spec)
	}
	if after != nil {
		result.addRule("granted", after.Kind, after.Name, after.Version().Spec)
	}
}

// addStoredRule adds the rule that a request deletes or rolls back to, as this node knows it.
func (l *Log) addStoredRule(fields Fields, request proto.Message) {
	switch q := request.(type) {
	case *gestav1.DeleteResourceRequest:
		if r, exists := l.o.Resource(q.GetKind(), q.GetName()); exists {
			fields.addRule("rules", r.Kind, r.Name, r.Version().Spec)
		}
	case *gestav1.RollbackResourceRequest:
		r, _ := l.o.Resource(q.GetKind(), q.GetName())
		if v := r.RollbackTarget(q.GetChange()); v != nil {
			fields.addRule("rules", r.Kind, r.Name, v.Spec)
		}
	}
}

// addRule appends the definition of a resource to a list, if it is an access rule.
func (f Fields) addRule(list, kind, name string, spec []byte) {
	if kind != resource.KindAccess {
		return
	}
	var definition map[string][]string
	_ = json.Unmarshal(spec, &definition) // the spec is valid, and each field of a rule is a list
	rule := Fields{"name": name}
	for field, values := range definition {
		rule[field] = values
	}
	rules, _ := f[list].([]Fields)
	f[list] = append(rules, rule)
}
