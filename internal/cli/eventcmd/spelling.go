package eventcmd

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema"
)

// spellingCheck points out the Protobuf fields that a filter does not call by their JSON names. Such a filter is valid,
// but never finds the field.
type spellingCheck struct {
	app    *command.App
	server *client.Client
	topic  string // "" for all topics
	// members has the names that the filter selects in the data, until they have been checked.
	members []string
	// isUnverified is set if the filter is suspicious, but the descriptors could not be read.
	isUnverified bool
}

// checkSpelling checks a filter immediately if one of its names looks like that of a .proto file. Other filters cause no
// requests unless nothing matches.
func (f *filterFlags) checkSpelling(a *command.App, server *client.Client, topic string) *spellingCheck {
	c := &spellingCheck{app: a, server: server, topic: topic, members: dataMembers(f.Where)}
	if slices.ContainsFunc(c.members, func(name string) bool { return strings.Contains(name, "_") }) {
		c.isUnverified = c.run() != nil
	}
	return c
}

// explainEmptyResult completes the check after nothing has matched.
func (c *spellingCheck) explainEmptyResult() {
	_ = c.run() // the read has succeeded, so a hint is optional
	if c.isUnverified {
		c.app.Note("if the events are Protobuf, --where needs the JSON name of each field, such as orderId for order_id")
	}
}

func (c *spellingCheck) run() error {
	members := c.members
	c.members = nil
	if len(members) == 0 {
		return nil
	}
	sets, err := registeredSets(c.app.Ctx, c.server, c.topic)
	for _, name := range members {
		var spellings []string
		for _, set := range sets {
			spellings = append(spellings, set.JSONNames(name)...)
		}
		if len(spellings) > 0 && !slices.Contains(spellings, name) {
			c.app.Note("--where reads %s, but a filter needs the JSON name of that Protobuf field; write %s", name, spellings[0])
		}
	}
	return err
}

// dataMembers returns the names that a filter selects in the data, or in the variable of a loop.
func dataMembers(where string) (names []string) {
	if where == "" {
		return nil
	}
	tree, err := filter.ParseSyntax(where)
	if err != nil { // the server reports it
		return nil
	}
	for n := range tree.All {
		if n.Form != filter.FormMember && n.Form != filter.FormHas {
			continue
		}
		parent := n.Args[0]
		isAttribute := parent.Form == filter.FormVariable && (parent.Name == "metadata" || parent.Name == "caller")
		if !isAttribute && !slices.Contains(names, n.Name) {
			names = append(names, n.Name)
		}
	}
	return names
}

// registeredSets returns the descriptor sets through which filters read the events of a topic, or of all if it is "".
func registeredSets(ctx context.Context, server *client.Client, topic string) (sets []*schema.Set, _ error) {
	add := func(encoded []byte) {
		set, err := schema.Parse(encoded)
		if err == nil && set != nil {
			sets = append(sets, set)
		}
	}
	for _, kind := range []string{resource.KindDescriptors, resource.KindSchema} {
		all, _, err := server.Resources(ctx, kind)
		if err != nil {
			return sets, err
		}
		for _, r := range all {
			spec := struct {
				Topic       string
				Descriptors []byte
				Versions    map[string]struct{ Descriptors []byte }
			}{Topic: r.Name}
			err := json.Unmarshal(r.Spec, &spec)
			if err != nil || (topic != "" && spec.Topic != topic) {
				continue
			}
			add(spec.Descriptors)
			for _, v := range spec.Versions {
				add(v.Descriptors)
			}
		}
	}
	return sets, nil
}
