package resource

// The kinds of a topic's readers that are not resources. Their name is that of the topic.
const (
	ReaderEntity = "entity"
	ReaderTimers = "timers"
)

// The prefixes by which the CLI recognizes notes of the server. They must not change.
const (
	// EntityExpiryWarning begins the note of an apply that needs confirmation on a terminal.
	EntityExpiryWarning = "warning: retention limits delete the state of entities"
	// DeletionWarning begins the notes of a deletion plan that describe a loss beyond the resource itself.
	DeletionWarning = "Warning: "
)
