package constraint

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// Set is one version of a topic's constraints. It is immutable, and nil if the topic has none.
type Set struct {
	topic       string
	id          uint64       // see event.Claims.Set
	change      uint64       // the resource version of the newest constraint
	constraints []constraint // in the order of their resource IDs, which a rename does not change
}

// constraint is a compiled resource.
type constraint struct {
	name    string
	version string // identifies the definition
	// prefix starts the constraint's tags. It does not depend on the expressions, so that recorded values stay enforced
	// while an edited constraint is built.
	prefix       string
	where, value *filter.Value // where may be nil
	err          error         // why the resource cannot be compiled
	// mayUseInt64Text is set if release 0.5 could compute other claims from a Protobuf state.
	mayUseInt64Text bool
}

var language = sync.OnceValue(filter.NewConstraintValues)

// CompileExpression compiles the field where or value of a constraint.
func CompileExpression(field, text string) (*filter.Value, error) {
	compile := language().Value
	if field == "where" {
		compile = language().Condition
	}
	x, err := compile(text, field)
	if err != nil {
		return nil, err
	}
	for _, name := range x.Variables() {
		if name != "state" && name != "key" {
			return nil, fmt.Errorf("a constraint cannot use an event's %s; use state or key, as in state.email", name)
		}
	}
	text = strings.TrimSpace(text)
	if kind, _ := x.Kind(); kind == filter.JSON && (text == "state" || text[0] == '{') {
		return nil, errObject
	}
	return x, nil
}

// NewSet compiles constraints of one topic. If one is invalid, Claims fails.
func NewSet(resources ...resource.Resource) *Set {
	s := &Set{}
	var versions []byte
	for i := range resources {
		r := &resources[i]
		c := constraint{name: r.Name, version: fmt.Sprintf("%s@%d", r.ID, r.Version().Change)}
		c.err = c.compile(r)
		s.topic = resource.ManagedTopic(r.Kind, r.Version().Spec)
		s.constraints = append(s.constraints, c)
		s.change = max(s.change, r.Version().Change)
		versions = append(versions, c.version+"\n"...)
	}
	sum := sha256.Sum256(versions)
	s.id = binary.BigEndian.Uint64(sum[:]) | 1
	return s
}

// A tag has 48 bits that identify its constraint, and 128 bits for the value. Tags are stored, so their definition
// must never change.
const (
	prefixBytes = 6
	hashBytes   = 16
)

func (c *constraint) compile(r *resource.Resource) error {
	u, err := r.Unique()
	if err != nil {
		return err
	}
	sum := sha256.Sum256([]byte(u.Topic + "/" + r.ID))
	c.prefix = base64.RawURLEncoding.EncodeToString(sum[:prefixBytes])
	c.value, err = CompileExpression("value", string(u.Value))
	if err == nil && u.Where != "" {
		c.where, err = CompileExpression("where", string(u.Where))
	}
	if err != nil {
		return err
	}
	c.mayUseInt64Text = c.value.MayUseInt64Text() || (c.where != nil && c.where.MayUseInt64Text())
	return nil
}

func (s *Set) mayUseInt64Text() bool {
	return slices.ContainsFunc(s.all(), func(c constraint) bool { return c.mayUseInt64Text })
}

// identity returns the value of event.Claims.Set.
func (s *Set) identity() uint64 {
	if s == nil {
		return 0
	}
	return s.id
}

// all returns the constraints.
func (s *Set) all() []constraint {
	if s == nil {
		return nil
	}
	return s.constraints
}

// evaluation holds the variables of one call to Claims.
type evaluation struct {
	scope filter.Scope
	view  eventwire.View
}

var evaluations = sync.Pool{New: func() any { return new(evaluation) }}

// Claims returns the unique values of an entity with a state. The error is errs.Invalid, and does not quote the state.
func (s *Set) Claims(key []byte, state *event.Payload) (*event.Claims, error) {
	e := evaluations.Get().(*evaluation)
	defer func() {
		*e = evaluation{}
		evaluations.Put(e)
	}()
	e.view.Key = key
	e.scope.Set(&e.view, state.Data)
	isJSON := state.ContentType == "" || jsondata.IsType(state.ContentType)
	claims := &event.Claims{Set: s.id, Values: make([]event.Claim, 0, len(s.constraints))}
	for i := range s.constraints {
		c := &s.constraints[i]
		tag, err := "", errNotJSON
		if isJSON {
			tag, err = c.tag(&e.scope)
		}
		if err != nil {
			return nil, errs.New(errs.Invalid, "cannot evaluate unique constraint %s: %v", c.name, err).With("constraint", c.name)
		}
		if tag != "" {
			claims.Values = append(claims.Values, event.Claim{Constraint: c.name, Tag: tag})
		}
	}
	return claims, nil
}

var errNotJSON = errors.New("the state is neither JSON nor a Protobuf message that the handler describes; use one of them")

// tag returns the tag of an entity's value, or "" if it claims none.
func (c *constraint) tag(scope *filter.Scope) (string, error) {
	if c.err != nil {
		return "", c.err
	}
	if matches, err := c.matches(scope); err != nil || !matches {
		return "", err
	}
	value, err := evaluate(c.value, scope)
	if err != nil {
		return "", err
	}
	var buf [128]byte
	canonical, hasNull, err := appendCanonical(append(buf[:0], c.prefix...), value, 0)
	if err != nil || hasNull {
		return "", err
	}
	sum := sha256.Sum256(canonical)
	return string(base64.RawURLEncoding.AppendEncode(canonical[:len(c.prefix)], sum[:hashBytes])), nil
}

// matches reports whether the constraint applies to an entity.
func (c *constraint) matches(scope *filter.Scope) (bool, error) {
	if c.where == nil {
		return true, nil
	}
	r, err := evaluate(c.where, scope)
	if err == nil && r.Kind != filter.Bool && r.Kind != filter.Null {
		err = fmt.Errorf("where: %s does not return a boolean; use a comparison", c.where)
	}
	return r.Text == "true", err
}

// evaluate returns the result of an expression. It replaces CEL's errors, because they may quote the state.
func evaluate(x *filter.Value, scope *filter.Scope) (filter.Result, error) {
	r, err := x.Eval(scope)
	var cause string
	switch {
	case errs.CodeOf(err) == errs.TooLarge:
		cause = "exceeds the limits of expressions; simplify it"
	case err != nil:
		cause = "is applied to null, or to a value of the wrong type or format; exclude such states with where"
	case r.Kind == filter.None:
		cause = "reads a field that the state lacks; correct its name, or test for it with has()"
	default:
		return r, nil
	}
	return r, fmt.Errorf("%s: %s %s", x.Field(), x, cause)
}
