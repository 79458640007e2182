package event

import (
	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Unique is the system topic in which a shard records the unique values of its entities; see package claim.
const Unique = "@unique"

// MaxClaims limits the unique constraints of a topic, because every command evaluates all of them.
const MaxClaims = 8

// maxClaimBytes limits the name and the tag of a claim that another node sends.
const maxClaimBytes = 256

// Claims lists all unique values that an entity has after a commit. It is immutable.
type Claims struct {
	// Set identifies the definitions of the constraints that were evaluated. It is 0 if the topic has none.
	Set    uint64
	Values []Claim
}

// Claim is an entity's value for one constraint.
type Claim struct {
	// Constraint is the name that a violation reports.
	Constraint string
	// Tag is a hash of the constraint's identity and the value.
	Tag string
}

// ClaimsField encodes or decodes optional claims as a field of a message in the peer protocol.
func ClaimsField(w *wire.Codec, number uint32, claims **Claims) {
	if !w.Open(number, *claims != nil) {
		return
	}
	c := wire.Made(w, claims)
	for w.Fields("claims") {
		wire.Number(w, 1, &c.Set)
		for i := 0; w.Open(2, i < len(c.Values)); i++ {
			v := wire.Item(w, &c.Values, i)
			for w.Fields("claim") {
				w.Text(1, &v.Constraint)
				w.Text(2, &v.Tag)
			}
			w.Close()
			if len(c.Values) > MaxClaims || v.Tag == "" || len(v.Constraint)+len(v.Tag) > maxClaimBytes {
				w.Fail(wire.ErrMalformed)
			}
		}
	}
	w.Close()
}

// Deletes reports whether the append ends with a tombstone of an entity, which releases all its claims.
func (a *Append) Deletes() bool {
	n := len(a.Events)
	return n > 0 && string(a.Events[n-1].Type) == Tombstone && !IsSystem(a.Topic)
}

const (
	notUniqueCode     = "not_unique"
	reasonConstraints = "constraints_changed"
)

// NotUnique returns the rejection of an append whose entity claims a value that another one has. Its details name the
// rejected entity, and neither the value nor its holder.
func NotUnique(a *Append, constraint string) error {
	return errs.New(errs.Rejected, "the value is already in use (unique constraint %s); nothing was written", constraint).
		With("rejection_code", notUniqueCode).With("constraint", constraint).
		With("topic", string(a.Topic)).With("key", string(a.Key))
}

// IsNotUnique reports whether the error of a commit comes from NotUnique.
func IsNotUnique(err error) bool {
	return errs.CodeOf(err) == errs.Rejected && errs.As(err).Details["rejection_code"] == notUniqueCode
}

// ConstraintsChanged returns the conflict for an append whose command must be decided again after a short delay, when
// the entity's owner and the shard's leader have caught up with a change of the topic's constraints.
func ConstraintsChanged(a *Append) error {
	return errs.New(errs.Conflict, "the unique constraints of topic %s have changed; nothing was written; retry", a.Topic).
		With("reason", reasonConstraints).With("topic", string(a.Topic)).With("key", string(a.Key))
}

// IsConstraintsChanged reports whether the error of a commit comes from ConstraintsChanged.
func IsConstraintsChanged(err error) bool {
	return errs.CodeOf(err) == errs.Conflict && errs.As(err).Details["reason"] == reasonConstraints
}
