package health

// Cached returns a function that returns the value of load. It calls load again only after the channel that load
// returned has been closed. A Check uses it for values that are too expensive to derive every second. The function is
// not safe for concurrent use, but a registry never runs a check concurrently.
func Cached[T any](load func() (value T, changed <-chan struct{})) func() T {
	var value T
	var changed <-chan struct{}
	return func() T {
		select {
		case <-changed:
		default:
			if changed != nil {
				return value
			}
		}
		value, changed = load()
		return value
	}
}
