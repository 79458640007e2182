package authz

import "slices"

// Action is an operation that a caller requests.
type Action uint8

// Actions that rules can grant.
const (
	Read        Action = iota + 1 // read the events and states of topics
	Append                        // append to topics, creating them if necessary
	Execute                       // send commands to entities and delete them
	Serve                         // attach as the handler of an entity kind
	Consume                       // consume the events of a subscription
	Operate                       // pause, resume and restart; drain nodes and move shards
	Observe                       // view status, lag and metrics
	Admin                         // apply resources; includes all other actions
	Erase                         // delete and erase the streams of topics, and view the receipts
	ManageViews                   // apply, view, rebuild and delete the views of topics
	Query                         // query views without reading their topics
)

// Implicit actions. Rules do not name them, because they follow from other permissions.
const (
	// GetIdentity is querying the node's identity and the caller's own. Every caller may do it.
	GetIdentity Action = iota + 100
	// Discover is listing the members, leaders and topics, which clients need for routing. Any authenticated caller, or
	// any caller matched by a rule, may do it.
	Discover
	// Describe is querying one topic. It requires any permission on that topic, or Observe.
	Describe
	// UseCursors is using named cursors. It requires Read on at least one topic.
	UseCursors
	// ShareCursor is using a cursor that another subject owns. It requires a rule that lists the cursor.
	ShareCursor
	// Authenticate is the action recorded when invalid credentials are denied, regardless of the request.
	Authenticate
	// ManageResources is using the Resources service. It requires Admin, or ManageViews on at least one topic, and is
	// reported as Admin. The service completes the check with Enforcer.AllowView.
	ManageResources
	// RebuildViews is like ManageResources, with Operate on the cluster in place of Admin.
	RebuildViews
	// EraseOwners is erasing an owner. It requires Erase on at least one topic, and is reported as Erase. The service
	// checks each topic of the ownership.
	EraseOwners
)

// general returns the action that allows ManageResources, RebuildViews or EraseOwners without limit. Other actions are
// unchanged.
func (a Action) general() Action {
	switch a {
	case ManageResources:
		return Admin
	case RebuildViews:
		return Operate
	case EraseOwners:
		return Erase
	}
	return a
}

// actionNames lists the names of the grantable actions, in the order of their values.
var actionNames = []string{
	"read", "append", "execute", "serve", "consume", "operate", "observe", "admin", "erase", "manage_views", "query",
}

// Actions returns the names of the actions that rules can grant.
func Actions() []string { return slices.Clone(actionNames) }

// ParseAction returns the action with the given name, or 0 if there is none.
func ParseAction(name string) Action { return Action(slices.Index(actionNames, name) + 1) }

// String returns the action's name.
func (a Action) String() string {
	switch a = a.general(); {
	case a >= Read && a <= Query:
		return actionNames[a-1]
	case a == Describe:
		return "describe"
	case a == UseCursors:
		return "use cursors"
	case a == ShareCursor:
		return "use another subject's cursor"
	case a == Authenticate:
		return "log in"
	}
	return "see members and topics"
}

// TopicScoped reports whether rules grant the action for specific topics or entity kinds.
func (a Action) TopicScoped() bool { return a.usesData() || a.ManagesData() }

func (a Action) usesData() bool { return a >= Read && a <= Serve }

// ManagesData reports whether the action is one of the parts of Admin that rules can limit to topics.
func (a Action) ManagesData() bool { return a == Erase || a == ManageViews }
