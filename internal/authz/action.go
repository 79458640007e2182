package authz

import "slices"

// Action is what a caller wants to do.
type Action uint8

// The actions that rules allow.
const (
	Read    Action = iota + 1 // read events and states of topics
	Append                    // append to topics, which makes them
	Execute                   // send commands to entities, and delete them
	Serve                     // attach as the handler of a kind
	Consume                   // take events of a subscription
	Operate                   // pause, resume and restart; drain nodes, move shards
	Observe                   // status, lag and metrics
	Admin                     // declare, and all the others
)

// What no rule names, since it follows from other rights.
const (
	// Greet is what everybody may do: learn which node this is, and who one is.
	Greet Action = iota + 100
	// Find is to ask for members, leaders and topics, without which clients do not find their way: whoever may do anything.
	Find
	// Describe is to ask for one topic: whoever may do anything with it, or observe.
	Describe
	// Bookmark is to use named cursors: whoever may read any topic.
	Bookmark
	// Enter is what is refused to a credential that proves nobody, whatever its call was to do.
	Enter
)

// names are those of the actions that rules allow, in their order.
var names = []string{"read", "append", "execute", "serve", "consume", "operate", "observe", "admin"}

// Actions lists the names of the actions that rules allow.
func Actions() []string { return slices.Clone(names) }

// ParseAction finds an action by its name; 0: there is none.
func ParseAction(name string) Action { return Action(slices.Index(names, name) + 1) }

// String is the name.
func (a Action) String() string {
	switch {
	case a >= Read && a <= Admin:
		return names[a-1]
	case a == Describe:
		return "describe"
	case a == Bookmark:
		return "use cursors"
	case a == Enter:
		return "log in"
	}
	return "see members and topics"
}

// Topical reports whether rules allow the action for some topics, or kinds of entities, and not for others.
func (a Action) Topical() bool { return a >= Read && a <= Serve }
