package resource

// Unique is a constraint: no two entities of a topic may have the same value. A command that would create a duplicate
// writes nothing, and is rejected with the code not_unique. A topic has at most eight constraints.
type Unique struct {
	// Topic is the topic of the entities. It must have one partition and `writers: handler`, and no retention limits,
	// compaction by key, source or Kafka backing.
	Topic string `json:"topic"`
	// Where is a condition on the entity's state and key. Only the entities that match it claim their value. Default:
	// all entities.
	Where Expression `json:"where,omitempty"`
	// Value is the expression that computes the value from the entity's state and key, for example
	// state.email.lower(). A list is a composite value. Null, or a list that contains it, claims nothing. A missing
	// field fails the command.
	Value Expression `json:"value"`
}

// Unique parses the current version of a unique constraint.
func (r *Resource) Unique() (*Unique, error) {
	body, err := Parse(KindUnique, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	return body.(*Unique), nil
}

func (u *Unique) setDefaults() {}

func (u *Unique) check(report reportFunc) {
	checkTopic(report, "topic", u.Topic)
	if u.Value == "" {
		report("value", "is empty; set it to an expression, for example state.email.lower()")
	}
}

// ManagedTopic returns the topic in the spec of a view or a unique constraint, and "" for other kinds.
func ManagedTopic(kind string, spec []byte) string {
	if !KindOf(kind).ManagedByTopic {
		return ""
	}
	return ViewTopic(KindView, spec) // both have the field topic
}
