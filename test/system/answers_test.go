package system

import (
	"database/sql"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/system/model"
)

// read returns a topic's events, without tombstones.
func (s *system) read(db *client.Client, topic string, options client.ReadOptions) (all []*client.Recorded) {
	for e, err := range db.Read(s.t.Context(), client.TopicScope(topic), options).All() {
		if client.CodeOf(err) == client.CodeNotFound { // a derived topic is created by its first event
			break
		}
		s.must(err)
		if e.Type != "gesta.deleted" {
			all = append(all, client.Clone(e))
		}
	}
	return all
}

func (s *system) payloadOf(e *client.Recorded) (p payload) {
	s.must(json.Unmarshal(e.Data, &p))
	return p
}

// checkEvents compares the events of every stream, with their order and callers, on every node.
func (s *system) checkEvents() (err error) {
	for _, topic := range model.Topics {
		var want []string
		for key, stream := range s.model.Streams[topic] {
			for i, e := range stream.Events {
				note := ""
				if e.HasNote() {
					note = noteText(e.Step)
				}
				want = append(want, row(key, i, e.Type, "token:shop", note))
			}
		}
		for _, db := range s.readers {
			var got []string
			counts := map[string]int{}
			for _, e := range s.read(db, topic, client.ReadOptions{}) {
				got = append(got, row(e.Key, counts[e.Key], e.Type, e.Caller.Subject, s.payloadOf(e).Note))
				counts[e.Key]++
			}
			err = errors.Join(err, compare("topic "+topic, got, want))
		}
	}
	return err
}

func (s *system) customerRows(step int) (rows []string) {
	for key, c := range s.model.CustomersAt(step) {
		rows = append(rows, row(key, c.Email, noteText(c.Note), c.Payments))
	}
	return rows
}

func (s *system) orderRows() (rows []string) {
	for key, o := range s.model.Orders() {
		rows = append(rows, row(key, o.Person, strings.Join(noteTexts(o.Notes), " "), o.Reminded))
	}
	return rows
}

func noteTexts(notes []int) (texts []string) {
	for _, note := range notes {
		texts = append(texts, noteText(note))
	}
	return texts
}

// loadStates returns the states of those entities that exist.
func loadStates[S any](s *system, kind string, keys []string) map[string]S {
	all := map[string]S{}
	for _, key := range keys {
		result, err := s.shop.State(s.t.Context(), kind, key)
		if code := client.CodeOf(err); code == client.CodeNotFound || code == client.CodeGone {
			continue
		}
		s.must(err)
		var state S
		s.must(result.Into(&state))
		all[key] = state
	}
	return all
}

func (s *system) checkStates() error {
	var got []string
	for key, c := range loadStates[customer](s, model.Customers, people) {
		got = append(got, row(key, c.Email, c.Note+c.Remark, c.Payments))
	}
	for key, o := range loadStates[order](s, model.Orders, orderKeys) {
		got = append(got, row(key, o.By, o.Notes, o.Reminded))
	}
	return compare("entities", got, slices.Concat(s.customerRows(s.model.Step), s.orderRows()))
}

func (s *system) checkTimers() error {
	var got, want []string
	for _, key := range orderKeys {
		list, err := s.shop.Timers(s.t.Context(), client.TimerQuery{Kind: model.Orders, Key: key})
		s.must(err)
		for _, timer := range list.Timers {
			got = append(got, timer.Key)
		}
	}
	for key, o := range s.model.Orders() {
		if !o.Reminded {
			want = append(want, key)
		}
	}
	return compare("pending timers", got, want)
}

func (s *system) checkViews() error {
	var ratings, matches, counts []string
	for key, r := range s.model.Ratings() {
		ratings = append(ratings, row(key, r.Author, noteText(r.Note), r.Stars))
		matches = append(matches, row(key, noteText(r.Note)))
	}
	for key, stream := range s.model.Streams[model.Reviews] {
		if len(stream.Events) > 0 {
			counts = append(counts, row(key, len(stream.Events)))
		}
	}
	// The search looks for every note, including those that have been replaced or removed.
	terms, _ := json.Marshal(noteTexts(slices.Collect(maps.Keys(s.model.Notes)))) // cannot fail for strings
	const search = `select r.key, term.value from json_each(?) term cross join ratings_search r
		where term.value is not null and ratings_search match search_terms(term.value)`
	const count = "select key, count(*) from events where topic = 'review' and type in ('Posted', 'Edited') group by key"
	err := errors.Join(
		s.checkQuery(s.readers, client.Query{SQL: "select key, person, notes, reminded from orders"}, s.orderRows()),
		s.checkQuery(s.readers, client.Query{SQL: "select key, author, note, stars from ratings"}, ratings),
		s.checkQuery(s.readers, client.Query{SQL: search, Params: []any{string(terms)}}, matches),
		s.checkQuery(s.readers, client.Query{SQL: count}, counts),
		s.checkSharedTables(),
	)
	for _, build := range s.model.Config.Builds {
		running := s.builds[build]
		err = errors.Join(err, s.checkQuery(running.readers, running.customersQuery(), s.customerRows(s.model.Step)))
	}
	return err
}

func (b runningBuild) customersQuery() client.Query {
	return client.Query{SQL: "select key, email, note, payments from " + b.customersView}
}

// buildOfStep alternates between the running builds.
func (s *system) buildOfStep(step int) runningBuild {
	builds := s.model.Config.Builds
	return s.builds[builds[step%len(builds)]]
}

// pastQuery returns the query for the customers after a step.
func (s *system) pastQuery(step int) client.Query {
	q := s.buildOfStep(step).customersQuery()
	q.At = "time:" + s.times[step].Format(time.RFC3339Nano)
	return q
}

// checkQuery compares a query's result on every node. A warning that the model expects excuses a result, but must end.
func (s *system) checkQuery(readers []*client.Client, q client.Query, want []string) error {
	for _, db := range readers {
		var result *client.QueryResult
		s.await("lasting warning", func() (err error) {
			result, err = db.Query(s.t.Context(), q)
			s.must(err)
			isOfCoverage := func(code string) bool { return q.At != "" && code == pastNotCovered } // see checkCoverage
			codes := slices.DeleteFunc(slices.Clone(result.WarningCodes), isOfCoverage)
			if len(codes) == 0 {
				return nil
			}
			err = fmt.Errorf("%s: %v %q", q.SQL, result.WarningCodes, result.Warnings)
			if slices.ContainsFunc(codes, s.isUnexpectedWarning) {
				s.report("query warning", err)
			}
			return err
		})
		var got []string
		for _, values := range result.Rows {
			got = append(got, row(values...))
		}
		if err := compare(row(q.SQL, q.At), got, want); err != nil {
			return err
		}
	}
	return nil
}

func (s *system) isUnexpectedWarning(code string) bool {
	isAboutBuild := code == "outdated_definition" || code == "view_incomplete"
	return !isAboutBuild || !s.model.RebuildsViews
}

func (s *system) checkCopies() (err error) {
	for _, name := range model.DerivedTopics {
		err = errors.Join(err, s.checkDerivedTopic(name))
	}
	for _, name := range model.Sinks {
		got, readErr := s.sinkNotes(name)
		err = errors.Join(err, readErr, compare(name, got, noteTexts(s.model.Copies[name].Notes)))
	}
	return err
}

func (s *system) checkDerivedTopic(name string) error {
	c := s.model.Copies[name]
	if c == nil {
		return nil
	}
	got := s.derivedNotes(name)
	want := slices.DeleteFunc(slices.Clone(c.Notes), func(note int) bool {
		return c.SameKey && s.model.IsUncertain(note) && !slices.Contains(got, noteText(note))
	})
	return compare(name, got, noteTexts(want))
}

// followingTopics returns the derived topics to which sources propagate the tombstones of the reviews.
func (s *system) followingTopics() (topics []string) {
	for _, name := range []string{model.Feed, model.Archive} {
		if !s.model.HasSource(name) {
			break
		}
		topics = append(topics, name)
	}
	return topics
}

// checkErasedCopies checks that the erasures which a restore has repeated have reached the derived topics.
func (s *system) checkErasedCopies() error {
	var readable []string
	for _, topic := range s.followingTopics() {
		readable = append(readable, s.derivedNotes(topic)...)
	}
	for note, origin := range s.model.Notes {
		stream := s.model.Streams[origin.Topic][origin.Key]
		justErased := stream != nil && stream.Deleted == s.model.Step
		if justErased && slices.Contains(readable, noteText(note)) {
			return fmt.Errorf("%s of the erased stream %s is readable in a derived topic", noteText(note), origin.Key)
		}
	}
	return nil
}

func (s *system) derivedNotes(topic string) (notes []string) {
	for _, e := range s.read(s.shop, topic, client.ReadOptions{}) {
		notes = append(notes, strings.TrimPrefix(s.payloadOf(e).Note, copyPrefixes[topic]))
	}
	return notes
}

func (s *system) openSink(name string) (*sql.DB, error) {
	return sql.Open("sqlite", "file:"+filepath.Join(sinkDir(s.cluster.Node(sinkNode)), name+".db")+"?mode=ro")
}

func (s *system) sinkNotes(name string) ([]string, error) {
	db, err := s.openSink(name)
	if err != nil {
		return nil, err
	}
	defer db.Close()
	var exists bool // the first event creates the table
	err = db.QueryRow("select count(*) from sqlite_schema where name = 'notes'").Scan(&exists)
	if err != nil || !exists {
		return nil, err
	}
	var notes sql.NullString
	err = db.QueryRow("select group_concat(note, ' ') from notes").Scan(&notes)
	return strings.Fields(notes.String), err
}
