package receipt

// Holder is a party that may still have a copy of erased events.
type Holder struct{ Kind, Name, Reason string }

// Values of Holder.Kind.
const (
	HolderNode         = "node"
	HolderRemovedNode  = "removed_node"
	HolderSubscription = "subscription"
	HolderSource       = "source"
	HolderTopic        = "topic" // a topic with copies to which no source propagates erasures
	HolderSink         = "sink"  // an earlier destination of a subscription
	HolderView         = "view"
	HolderBackup       = "backup"
	HolderFile         = "file"  // a SQLite file
	HolderEvent        = "event" // an event that an owner's request could not erase
)

// NewHolder returns a Holder.
func NewHolder(kind, name, reason string) Holder {
	return Holder{Kind: kind, Name: name, Reason: reason}
}
