package viewuse

import (
	"maps"

	"github.com/gesta-db/gesta/internal/resource"
)

// maxServices limits the record of a view, in case each process of an application has its own service name.
const maxServices = 64

// services maps the names of services to their use of one view.
type services = map[string]resource.UseState

type servicesByView map[string]services

func (m servicesByView) add(view, service string, state resource.UseState) {
	if m[view] == nil {
		m[view] = services{}
	}
	m[view][service] = max(m[view][service], state)
}

func (m servicesByView) merge(other servicesByView) {
	for view, states := range other {
		for service, state := range states {
			m.add(view, service, state)
		}
	}
}

// survey summarizes the holds of some nodes. Its encoding is part of the peer protocol.
type survey struct {
	// Running has the recorded services of each view that are running, with or without it; see Hold.mayEndUse.
	Running servicesByView `json:"running"`
	// Holders has the services that hold each view.
	Holders servicesByView `json:"holders"`
}

func (s *survey) isRunning(view, service string) bool {
	return s.Running[view][service] == resource.UseRunning
}

// servicesOf returns the record that a view should have. Unless the survey is conclusive, a service that it lacks may be
// connected to another node, and keeps its state.
func (s *survey) servicesOf(view *resource.Resource, conclusive bool) services {
	next := services{}
	maps.Copy(next, s.Holders[view.Name])
	for service, recorded := range view.Use.Services {
		held, isHeld := s.Holders[view.Name][service]
		switch {
		case isHeld || !conclusive:
			next[service] = max(recorded, held)
		case len(view.Use.Services) > maxServices && len(s.Holders[view.Name]) > 0: // forget the service
		case s.isRunning(view.Name, service) || recorded == resource.UseStarting:
			next[service] = resource.UseEnded
		default:
			next[service] = min(recorded, resource.UseStopped)
		}
	}
	return next
}

// changes returns the changes that record the survey. The views must have been read before it began.
func (s *survey) changes(views []*resource.Resource, conclusive bool) (all []resource.ViewUseChange) {
	for _, view := range views {
		if next := s.servicesOf(view, conclusive); !maps.Equal(next, view.Use.Services) {
			all = append(all, resource.ViewUseChange{Name: view.Name, Expect: view.Use.Index, Services: next})
		}
	}
	return all
}
