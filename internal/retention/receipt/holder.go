package receipt

// Holder is a party that may still have a copy of erased events.
type Holder struct {
	Kind, Name, Reason string
	// EventsOf is set only in an owner's record, to the topic from whose events a view computes its rows. The receipt omits
	// such a view once it has applied the topic's removals. The records of release 0.6 lack it.
	EventsOf string `json:",omitempty"`
}

// Values of Holder.Kind, with the files that decide them. The package comment describes how to add one.
const (
	HolderNode         = "node"         // a member's log (nodes.go) or views (views.go)
	HolderRemovedNode  = "removed_node" // nodes.go
	HolderFile         = "file"         // a SQLite file of a sink; nodes.go
	HolderSubscription = "subscription" // readers.go
	HolderSink         = "sink"         // an earlier destination of a subscription; readers.go
	HolderSource       = "source"       // readers.go
	HolderBackup       = "backup"       // backups.go, formerbackups.go, unshipped.go and request.go
	HolderTopic        = "topic"        // a topic with copies to which no source propagates erasures; Facts.Topics
	HolderView         = "view"         // a view that no tombstone reaches; Facts.Dependents
	HolderEvent        = "event"        // an event that an owner's request could not erase; package ownership
)

// NewHolder returns a Holder.
func NewHolder(kind, name, reason string) Holder {
	return Holder{Kind: kind, Name: name, Reason: reason}
}

// newHolders returns a holder for each name.
func newHolders(kind string, names []string, reason string) (all []Holder) {
	for _, name := range names {
		all = append(all, NewHolder(kind, name, reason))
	}
	return all
}

// IsSamePlace reports whether two holders name the same place, for any reasons.
func (h Holder) IsSamePlace(other Holder) bool { return h.Kind == other.Kind && h.Name == other.Name }
