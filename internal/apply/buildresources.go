package apply

import (
	"context"
	"maps"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
)

// completeResources converts the build's files to the resources that it uses.
func (p *buildPlan) completeResources(ctx context.Context) error {
	if p.resumed != nil {
		return p.resumeViews(ctx)
	}
	all, err := p.complete(ctx, p.files)
	if err != nil || !p.appliesShared() {
		p.resources = all
		return err
	}
	topics, err := p.missingTopics()
	if err != nil {
		return err
	}
	p.resources, _, err = restoreSecrets(p.server.store, slices.Concat(topics, all))
	return err
}

// complete returns those of some resources that the request applies, with the fields that follow from the build's
// types. Views get their stored names.
func (p *buildPlan) complete(
	ctx context.Context, files []*resource.Declaration,
) (completed []*resource.Declaration, err error) {
	if !p.appliesShared() { // schemas and descriptors can determine the types of columns
		files = slices.DeleteFunc(slices.Clone(files), func(d *resource.Declaration) bool {
			return !isView(d) && d.Kind != resource.KindSchema && d.Kind != resource.KindDescriptors
		})
	}
	all, err := p.server.compile(ctx, files, p.declaration.GetAttachments())
	if err != nil {
		return nil, err
	}
	for i, d := range all {
		d, err = keepUnchangedItems(d)
		if err != nil {
			return nil, err
		}
		all[i], err = p.pinView(d)
		if err != nil {
			return nil, err
		}
	}
	all, err = p.server.deriveColumns(all, p.kinds())
	if err != nil {
		return nil, err
	}
	for _, d := range all {
		switch {
		case isView(d):
			d, err = d.AsStartedView()
		case !p.appliesShared():
			continue
		case d.Kind == resource.KindTopic:
			d, err = p.reserveTopic(d)
		}
		if err != nil {
			return nil, err
		}
		completed = append(completed, d)
	}
	return completed, nil
}

// keepUnchangedItems makes keep_unchanged the default for the history of a list. It returns any other resource as it is.
func keepUnchangedItems(d *resource.Declaration) (*resource.Declaration, error) {
	if !isView(d) || !d.Body.(*resource.View).HasListHistory() || d.HasField("keep_unchanged") {
		return d, nil
	}
	return resource.EditSpec(d, func(v *resource.View) { v.KeepUnchanged = true })
}

// pinView adds the versions of the build's states or events to a view of them. It returns any other resource as it is.
func (p *buildPlan) pinView(d *resource.Declaration) (*resource.Declaration, error) {
	if !isView(d) {
		return d, nil
	}
	if resource.IsStartedView(d.Name) {
		return nil, resource.Problems{d.Problem("name", "is that of a stored definition; remove @ and the hash")}.Err()
	}
	v := d.Body.(*resource.View)
	k := p.kind(v.Topic)
	if k == nil {
		return d, nil
	}
	if !v.WithState {
		return resource.EditSpec(d, func(v *resource.View) { v.EventVersions = highestVersions(k, v.EventTypes()) })
	}
	if v.StateVersion != nil && *v.StateVersion != k.Version {
		return nil, resource.Problems{d.Problem("state_version", "of view %s is %d, but the build has version %d; "+
			"remove state_version, which start sets", d.Name, *v.StateVersion, k.Version)}.Err()
	}
	return resource.EditSpec(d, func(v *resource.View) { v.StateVersion = &k.Version })
}

// highestVersions returns View.EventVersions for a view of some of a kind's events, or of all if types is nil. It lists
// no version 0, so that a new event does not rebuild the view.
func highestVersions(k *entity.KindConfig, types []string) map[string]uint32 {
	if k.Events == nil { // the kind accepts any event
		return nil
	}
	highest := map[string]uint32{resource.OtherTypes: 0}
	add := func(name string, versions []uint32) {
		isRead := types == nil || slices.Contains(types, name)
		for _, version := range versions {
			if isRead && version > highest[name] {
				highest[name] = version
			}
		}
	}
	for name, e := range k.Events {
		add(name, e.Versions)
	}
	for name, versions := range k.Ignored {
		if len(versions) == 0 {
			versions = []uint32{math.MaxInt32}
		}
		add(name, versions)
	}
	return highest
}

// reserveTopic makes `writers: handler` the default for the topic of one of the build's kinds, unless that would lock
// out the other writers of an existing topic.
func (p *buildPlan) reserveTopic(d *resource.Declaration) (*resource.Declaration, error) {
	stored := overlay{store: p.server.store}.topicSpec(d.Name)
	mayHaveWriters := p.Cluster.ShardsOf(d.Name) != nil && stored.Writers != resource.WritersHandler
	if p.kind(d.Name) == nil || d.HasField("writers") || d.IsExternal() || mayHaveWriters {
		return d, nil
	}
	return withWriters(d, resource.WritersHandler)
}

// missingTopics returns a topic for each of the build's kinds that would otherwise have none.
func (p *buildPlan) missingTopics() (topics []*resource.Declaration, err error) {
	var inFiles []string
	for _, d := range p.files {
		inFiles = append(inFiles, d.DeclaredTopics()...)
	}
	for _, k := range p.kinds() {
		if len(p.Cluster.DroppedTopics()[k.Name]) > 0 {
			return nil, errs.New(errs.Unavailable, "topic %s is still being deleted; retry shortly", k.Name).With("topic", k.Name)
		}
		if p.Cluster.ShardsOf(k.Name) != nil || slices.Contains(inFiles, k.Name) {
			continue
		}
		named := resource.Declaration{Kind: resource.KindTopic, Name: k.Name}
		topic, err := named.WithBody(&resource.Topic{Writers: resource.WritersHandler})
		if err != nil {
			return nil, err
		}
		topics = append(topics, topic)
	}
	return topics, nil
}

// resumeViews selects the views that the process already queries. It completes only the missing ones again.
func (p *buildPlan) resumeViews(ctx context.Context) error {
	missing, err := resource.ParseTables(*p.resumed)
	if err != nil {
		return err
	}
	for plain, name := range missing {
		if r, exists := p.server.store.Resource(resource.KindView, name); exists {
			d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
			if err != nil {
				return err
			}
			p.resources = append(p.resources, d)
			delete(missing, plain)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	isStored := func(d *resource.Declaration) bool { return isView(d) && missing[d.Name] == "" }
	views, err := p.complete(ctx, slices.DeleteFunc(slices.Clone(p.files), isStored))
	if err != nil {
		return err
	}
	p.resources = append(p.resources, views...)
	tables := p.tables()
	for _, plain := range slices.Sorted(maps.Keys(missing)) {
		if !slices.Contains(tables, missing[plain]) {
			return errs.New(errs.Invalid, "the table of view %s was deleted, and the build's resources and the current "+
				"types of its topic define another one; restart the process", plain).With("view", plain)
		}
	}
	return nil
}

// definitionsOf returns the stored views that have the same plain name as a view.
func (p *buildPlan) definitionsOf(view string) []resource.Resource {
	if p.definitions == nil {
		p.definitions = map[string][]resource.Resource{}
		all, _, _ := p.server.store.Resources(resource.KindView)
		for _, r := range all {
			plain := resource.PlainViewName(r.Name)
			p.definitions[plain] = append(p.definitions[plain], r)
		}
	}
	return p.definitions[resource.PlainViewName(view)]
}
