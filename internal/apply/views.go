package apply

import (
	"context"
	"errors"
	"fmt"
	"maps"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
)

// checkView compiles the expression in a field of a view.
func (c *expressions) checkView(field, text string, v *resource.View) error {
	if len(v.Rules) > 0 {
		return c.checkRule(field, text, v)
	}
	perItem := v.Split != "" && field != "split" && field != "where"
	language := c.valuesOf(variables{state: v.WithState, item: perItem})
	compile := language.Value
	if field == "where" || field == "delete" {
		compile = language.Condition
	}
	x, err := compile(text, field)
	if err != nil {
		if _, other := c.valuesOf(variables{state: true, item: perItem}).Value(text, field); other == nil && !v.WithState && field != "where" {
			if _, plain := language.Value(text, field); plain != nil {
				return errors.New("state is available only in a view that has with_state: true")
			}
		}
		return err
	}
	for _, name := range []string{"data", "type"} {
		if v.WithState && x.Reads(name) {
			return fmt.Errorf("a view with with_state depends on the state alone, so it cannot use the event's %s; "+
				"use a field of state, or remove with_state", name)
		}
	}
	if kind, _ := x.Kind(); field == "split" && kind != filter.None && kind != filter.JSON {
		return errors.New("it must return a list, for example data.items")
	}
	if field == "delete" && perItem && x.Reads("item") && x.Reads("type") {
		return errors.New("it uses both the item and the event's type, so it would miss events without a list; " +
			"test only the type here, and omit items in split, as in data.items.filter(i, i.quantity > 0)")
	}
	return nil
}

// noteViews adds advice to the effect of each changed view.
func (s *Server) noteViews(ctx context.Context, all []*resource.Declaration, effects []resource.Effect, resp []*gestav1.ResourceEffect) {
	var known map[string]bool
	var compiler expressions
	for i, d := range all {
		v, is := d.Body.(*resource.View)
		if !is || effects[i].Action == resource.Unchanged {
			continue
		}
		if known == nil {
			known = s.topicsWith(all)
			maps.DeleteFunc(known, func(topic string, _ bool) bool { // a suggestion must not reveal other topics
				return !s.Access.IsAllowed(admin.CallerOf(ctx), authz.Describe, []byte(topic))
			})
		}
		if !known[v.Topic] {
			resp[i].Notes = append(resp[i].Notes, missingTopicNote(v.Topic, known))
		}
		resp[i].Notes = append(resp[i].Notes, compiler.staleRowNotes(v)...)
		resp[i].Notes = append(resp[i].Notes, s.ruleNotes(ctx, v, effects)...)
		if v.WithState {
			resp[i].Notes = append(resp[i].Notes, "unless entity kind "+v.Topic+" takes a snapshot after every event, "+
				"every node asks a handler for each new state")
		}
		if !s.MaintainsViews {
			resp[i].Notes = append(resp[i].Notes, "warning: node "+s.Self+" does not maintain views; set Options.Views in the program that embeds it")
		}
	}
}
