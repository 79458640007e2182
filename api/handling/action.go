package handling

// Limits on actions.
const (
	// MaxActions is the maximum number of actions in a decision.
	MaxActions = 100
	// MaxActionBytes is the maximum size of an action's payload.
	MaxActionBytes = 64 << 10
	// MaxActionNameBytes is the maximum length of a timer's name.
	MaxActionNameBytes = 256
	// MaxHops is the maximum length of a chain of actions in which each causes the next. A timer that is due in a second
	// or more starts a new chain.
	MaxHops = 100
)

// Action is a gesta.v1.Action. Exactly one of Send and Cancel is set.
type Action struct {
	// Name identifies a timer within its entity.
	Name   string
	Send   *SendCommand
	Cancel bool
}

// SendCommand is a gesta.v1.SendCommand.
type SendCommand struct {
	// Kind and Key identify the target. If both are empty, it is the deciding entity.
	Kind, Key string
	Command   string
	Payload   Payload
	// At is when to send the command, in Unix nanoseconds, or 0 to send it immediately.
	At       int64
	Metadata map[string]string
	// OnFailure optionally names the command that the deciding entity receives if this one fails.
	OnFailure string
}

// ActionFailureType is the payload type of the command that SendCommand.OnFailure names.
const ActionFailureType = "gesta.v1.ActionFailure"

// ActionFailure is a gesta.v1.ActionFailure, the JSON payload of the command that SendCommand.OnFailure names.
type ActionFailure struct {
	// ActionID is the ID of the failed action, and Name its name if it was a named timer.
	ActionID string `json:"action_id"`
	Name     string `json:"name,omitempty"`
	// Kind and Key identify the target, and Command is the name of the failed command.
	Kind    string `json:"kind"`
	Key     string `json:"key"`
	Command string `json:"command"`
	// Outcome is OutcomeRejected, OutcomeGone or OutcomeAbandoned.
	Outcome string `json:"outcome"`
	// Code, Message and Details describe the rejection. For other outcomes, Code equals Outcome.
	Code    string            `json:"code,omitempty"`
	Message string            `json:"message,omitempty"`
	Details map[string]string `json:"details,omitempty"`
}

// The outcomes of an action that sends a command.
const (
	// OutcomeAccepted means that the target accepted the command.
	OutcomeAccepted = "accepted"
	// OutcomeRejected means that the target rejected the command.
	OutcomeRejected = "rejected"
	// OutcomeGone means that the target has been deleted.
	OutcomeGone = "gone"
	// OutcomeAbandoned means that an operator gave up on the command.
	OutcomeAbandoned = "abandoned"
)
