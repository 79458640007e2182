package event

// ErasureCause is the reason why an Erasure was recorded.
type ErasureCause string

// The causes of erasures.
const (
	// CauseUnknown marks a record of release 0.5 or earlier.
	CauseUnknown ErasureCause = ""
	// CauseNamed marks a request that names a key or an event. It covers all earlier uses of the key.
	CauseNamed ErasureCause = "named"
	// CauseOwner marks a stream or an event that the search for an owner has found.
	CauseOwner ErasureCause = "owner"
	// CauseDeletion marks the deletion of a stream, even if it has acquired a deadline.
	CauseDeletion ErasureCause = "deletion"
	// CauseCopy marks a stream of a derived topic whose input was deleted or erased.
	CauseCopy ErasureCause = "copy"
)

// IsRequest reports whether someone asked for this erasure. Without a cause, any record with a deadline counts.
func (e *Erasure) IsRequest() bool {
	if e.Cause == CauseUnknown {
		return !e.Due.IsZero()
	}
	return e.Cause == CauseNamed || e.Cause == CauseOwner
}

// NewestRequest returns a copy of e if it is a request, and otherwise of the request that it replaces, or nil. A record
// inherits the deadline of an incomplete request, which therefore shares its progress.
func (e *Erasure) NewestRequest() *Erasure {
	request := *e
	if e.IsRequest() {
		return &request
	}
	if e.Prior == nil {
		return nil
	}
	request = *e.Prior
	request.Removed = request.Removed || e.Removed
	if request.Removal == 0 && !e.Due.IsZero() {
		request.Due = e.Due
		request.Removal = e.Removal
		request.ClaimsEnd = e.ClaimsEnd
	}
	return &request
}

// AsPrior returns the Prior of a record that replaces e. An owner's request covers only one use of the key, so it
// keeps the newest request that covers all earlier ones. The chain is never longer than that.
func (e *Erasure) AsPrior() *Erasure {
	request := e.NewestRequest()
	if request == nil {
		return nil
	}
	request.Rewritten = Rewrite{}
	if request.Cause != CauseOwner {
		request.Prior = nil
	}
	for request.Prior != nil && request.Prior.Cause == CauseOwner {
		request.Prior = request.Prior.Prior
	}
	return request
}
