package view

import (
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/view/rowmap"
)

// definition is the stored description of a table.
type definition struct {
	Name string `json:"name"`
	// Resource and Rebuild are the ID and the Timeline of the resource.
	Resource string        `json:"resource"`
	Rebuild  string        `json:"rebuild"`
	Spec     resource.View `json:"spec"`
	Topic    placement     `json:"topic"`
	// Schemas is the fingerprint of the topic's migrations.
	Schemas uint64 `json:"schemas"`
	// Layout describes the table of a captured view. Spec then includes its columns, without values.
	Layout *rowmap.Layout `json:"layout,omitempty"`
	// StateVersion is the version that the table is built for; see table.version.
	StateVersion uint32 `json:"state_version"`
	// FoldID is Deployment.FoldID from when the table was created.
	FoldID uint64 `json:"fold_id,omitempty"`
	// FromEvents is set if the build folds the events instead of using snapshots.
	FromEvents bool `json:"from_events,omitempty"`
	// Successor is set if the table is to take over when the handlers of the view's current version have left.
	Successor bool `json:"successor,omitempty"`
	// Serving is set if queries read the table, and Superseded if it has an earlier definition than the view.
	Serving    bool `json:"serving"`
	Superseded bool `json:"superseded"`
	// HistoryHidden is set while another view has the name of the history table.
	HistoryHidden bool `json:"history_hidden,omitempty"`
}

// plainName returns the name of the view in statements and in messages to their callers.
func (d *definition) plainName() string { return resource.PlainViewName(d.Name) }

// placement distinguishes a topic from earlier ones of the same name. It is zero while the topic does not exist.
type placement struct {
	Created int64    `json:"created"`
	Shards  []uint32 `json:"shards"`
}

func (p placement) equal(other placement) bool {
	return p.Created == other.Created && slices.Equal(p.Shards, other.Shards)
}

func placementOf(o *tableOptions, topic string) placement {
	t, exists := o.Topic([]byte(topic))
	if !exists {
		return placement{}
	}
	return placement{t.Created.UnixNano(), t.Shards()}
}

// isPlaceholder reports whether the definition is that of a captured view whose columns are not known yet.
func (d *definition) isPlaceholder() bool { return d.Spec.Captured && d.Layout == nil }

// deployment describes the handlers of a view's topic, if the view has states.
func (d *definition) deployment(states deployments) entity.Deployment {
	if !d.Spec.WithState {
		return entity.Deployment{}
	}
	return states.Deployment(d.Spec.Topic)
}

// defines reports whether a name, which may be qualified, is that of the view, its full-text table or one of its columns.
func (d *definition) defines(name string) bool {
	names := append(d.Spec.BuiltinColumns(), d.plainName())
	if len(d.Spec.Search) > 0 {
		names = append(names, d.plainName()+resource.SearchSuffix)
	}
	if d.Spec.History {
		names = append(names, d.plainName()+resource.HistorySuffix)
	}
	for column := range d.Spec.Columns {
		names = append(names, column)
	}
	unqualified := name[strings.LastIndexByte(name, '.')+1:]
	return slices.ContainsFunc(names, func(known string) bool {
		return strings.EqualFold(known, name) || strings.EqualFold(known, unqualified)
	})
}

// definitionOf returns the definition that a new build of a view would have. It performs no I/O. The caller must not hold
// the lock.
func (s *tableSet) definitionOf(r *resource.Resource) (definition, error) {
	spec, err := r.View()
	if err != nil {
		return definition{}, err
	}
	d := definition{Name: r.Name, Resource: r.ID, Rebuild: r.Timeline, Spec: *spec, Topic: placementOf(s.o, spec.Topic)}
	d.Schemas = s.o.Schemas().Fingerprint(func(topic string) bool { return topic == spec.Topic })
	if spec.Captured {
		s.expandCaptured(&d)
	}
	return d, nil
}

// expandCaptured adds the columns of the captured table to a definition. The caller must not hold the lock.
func (s *tableSet) expandCaptured(d *definition) {
	s.inspect(func() {
		for _, t := range s.all {
			l := t.capture.newestLayout.Load()
			if l == nil || t.def.Resource != d.Resource || t.plan.Topic != d.Spec.Topic || !t.isValid() {
				continue
			}
			if d.Layout == nil || l.Offset >= d.Layout.Offset {
				d.Layout = l
			}
		}
	})
	d.Layout.Expand(&d.Spec)
}
