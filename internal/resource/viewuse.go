package resource

import "cmp"

// UseState describes how a service uses a started view. The values are stored, and a higher one is a stronger claim.
type UseState int

// The states of a service.
const (
	// UseEnded means that the service has run without the view, or that the start which needed it has failed.
	UseEnded UseState = iota
	// UseStarting means that a process has the view, but is not ready yet.
	UseStarting
	// UseStopped means that the service had the view when it last ran.
	UseStopped
	// UseRunning means that a ready process has the view.
	UseRunning
)

// ViewUse records the services of a started view.
type ViewUse struct {
	Services map[string]UseState `json:"services,omitempty"`
	// Index is the entry of the meta log that last changed Services.
	Index uint64 `json:"index,omitempty"`
}

// State returns the strongest claim of any service.
func (u ViewUse) State() UseState {
	strongest := UseEnded
	for _, state := range u.Services {
		strongest = max(strongest, state)
	}
	return strongest
}

// ViewUseChange replaces the services of a started view, or deletes the view.
type ViewUseChange struct {
	Name string `json:"name"`
	// Expect is the ViewUse.Index on which the change is based.
	Expect   uint64              `json:"expect,omitempty"`
	Services map[string]UseState `json:"services,omitempty"`
	Delete   bool                `json:"delete,omitempty"`
}

// IsUnusedView reports whether the resource is a started view that no service uses. It is kept only for a rollback.
func (r *Resource) IsUnusedView() bool {
	return r.Kind == KindView && IsStartedView(r.Name) && r.Use.State() == UseEnded
}

// DefaultViews returns, by plain name, the definition for clients that have none of their own.
func DefaultViews(views []Resource) map[string]*Resource {
	defaults := map[string]*Resource{}
	for i := range views {
		plain := PlainViewName(views[i].Name)
		if best := defaults[plain]; best == nil || CompareViews(&views[i], best) < 0 {
			defaults[plain] = &views[i]
		}
	}
	return defaults
}

// CompareViews orders two definitions with one plain name by preference: the plain view, then those of running services
// from the oldest, and then the others by their state, from the most recently used.
func CompareViews(a, b *Resource) int {
	byAge := cmp.Compare(a.Versions[0].Change, b.Versions[0].Change)
	switch {
	case !IsStartedView(a.Name) || !IsStartedView(b.Name):
		return cmp.Compare(len(a.Name), len(b.Name))
	case a.Use.State() != b.Use.State():
		return cmp.Compare(b.Use.State(), a.Use.State())
	case a.Use.State() == UseRunning:
		return byAge
	}
	return cmp.Or(cmp.Compare(b.Use.Index, a.Use.Index), -byAge)
}
