package system

import (
	"errors"
	"fmt"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
	"github.com/gesta-db/gesta/test/testcluster"
)

// startedViews are the views of a build that uses client.Start. Each build has its own table of customers, and they share
// the others. A plain view named orders exists too.
const startedViews = `
{kind: view, name: customers, topic: customer, with_state: true, history: true,
  columns: [email, note: state.%s, payments], %s}
---
{kind: view, name: orders, topic: order, with_state: true, columns: [buyer: state.by, notes, reminded]}
---
{kind: view, name: details, topic: customer, types: [Registered], history: true, split: "[data.email, data.note]",
  columns: {detail: {value: item, type: text}}}
---
{kind: view, name: remarks, topic: review, columns: {note: {value: data.note, type: text}}}`

// startBuild starts a build's handlers, and for each node a process that only queries.
func (s *system) startBuild(build int) runningBuild {
	views := fmt.Sprintf(startedViews, noteFields[build], customersSummaries("customers", build))
	start := func(nodes []*testcluster.Node, options ...client.StartOption) *client.Client {
		options = append(options, client.WithResources(views))
		db, err := client.Start(testcluster.Context(s.t), s.clientOptions(s.shopToken, nodes), shopService(build), options...)
		s.must(err)
		s.clients = append(s.clients, db)
		return db
	}
	handlers := start(s.cluster.Running())
	var readers []*client.Client
	for _, n := range s.cluster.Running() {
		readers = append(readers, start([]*testcluster.Node{n}, client.WithoutServing()))
	}
	stop := func() {
		for _, db := range readers {
			s.must(db.Close())
		}
		s.must(handlers.Close())
	}
	return runningBuild{stop: stop, readers: readers, customersView: "customers"}
}

// adoptStart replaces the running build with one that uses client.Start, and deletes its plain view.
func (s *system) adoptStart() {
	build := s.model.Config.Builds[0]
	started := s.startBuild(build)
	s.must(s.admin.DeleteResource(s.t.Context(), "view", customersViewName(build)))
	s.retire(build)
	s.builds[build] = started
	s.applied = s.resources()
	s.awaitRecovery()
}

// checkSharedTables checks the tables that the started builds have in common.
func (s *system) checkSharedTables() error {
	if !s.model.Config.Started {
		return nil
	}
	var remarks []string
	for key, stream := range s.model.Streams[model.Reviews] {
		if n := len(stream.Events); n > 0 {
			remarks = append(remarks, row(key, noteText(stream.Events[n-1].Step)))
		}
	}
	readers := s.buildOfStep(s.model.Step).readers
	return errors.Join(
		s.checkQuery(readers, client.Query{SQL: "select key, buyer, notes, reminded from orders"}, s.orderRows()),
		s.checkQuery(readers, client.Query{SQL: "select key, note from remarks"}, remarks),
		s.checkQuery(readers, client.Query{SQL: "select key, detail from details_history"}, s.detailVersions()),
	)
}
