package committed

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/resource"
)

// proposedEntity is an entity in a request.
type proposedEntity struct {
	TypeID string          `json:"typeId"`
	Key    string          `json:"key"`
	Data   json.RawMessage `json:"data"`
	Delete bool            `json:"delete"`
}

// propose writes the entities of a request as one commit.
func propose(r *request) (any, error) {
	body, err := r.body(r.Settings.ProposalBytes, "proposal_too_large")
	if err != nil {
		return nil, err
	}
	entities, err := decodeProposal(body, r.gateway.Limits().CommitEvents)
	if err != nil {
		return nil, err
	}
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	var streams []event.AppendSpec
	indexes := map[[2]string]int{}
	for i, entity := range entities {
		typ := c.get(document.KindType, entity.TypeID)
		if !typ.exists() {
			return nil, newProblem(http.StatusBadRequest, "type_not_found", "entities[%d].typeId is %.80q, but there is no type with that ID", i, entity.TypeID)
		}
		e := event.Event{Type: resource.TypeUpsert, SchemaVersion: uint32(typ.current().Number), Data: entity.Data}
		if entity.Delete {
			e.Type, e.Data = resource.TypeDelete, nil
		}
		stream := [2]string{entity.TypeID, entity.Key}
		if _, known := indexes[stream]; !known {
			indexes[stream], streams = len(streams), append(streams, event.AppendSpec{Topic: nameOf(entity.TypeID), Key: entity.Key})
		}
		streams[indexes[stream]].Events = append(streams[indexes[stream]].Events, e)
	}
	switch err = r.append(r.ctx, streams...); {
	case errs.CodeOf(err) == errs.TooLarge:
		return nil, withCode(err, http.StatusRequestEntityTooLarge, "proposal_too_large")
	case errs.CodeOf(err) == errs.Invalid && errs.As(err).Details["schema"] != "":
		return nil, withCode(err, http.StatusBadRequest, "schema_validation_failed")
	}
	return nil, err
}

// entityList decodes a JSON list of at most limit entities. The limit keeps a list of tiny elements from using far more
// memory than its text.
type entityList struct {
	all   []proposedEntity
	limit int
}

// UnmarshalJSON implements json.Unmarshaler.
func (l *entityList) UnmarshalJSON(text []byte) error {
	d := json.NewDecoder(bytes.NewReader(text))
	if start, _ := d.Token(); start != nil && start != json.Delim('[') { // the text is valid JSON
		return errors.New("entities must be a list")
	}
	for l.all = nil; d.More() && len(l.all) <= l.limit; {
		var e proposedEntity
		if err := d.Decode(&e); err != nil {
			return err
		}
		l.all = append(l.all, e)
	}
	return nil
}

func decodeProposal(body []byte, limit int) ([]proposedEntity, error) {
	proposal := struct{ Entities entityList }{entityList{limit: limit}}
	switch err := json.Unmarshal(body, &proposal); {
	case err != nil || !utf8.Valid(body):
		return nil, newProblem(http.StatusBadRequest, "invalid_json", "the request body is not a valid proposal: %s", cmp.Or(err, errors.New("invalid UTF-8")))
	case len(proposal.Entities.all) == 0:
		return nil, newProblem(http.StatusBadRequest, "empty_proposal", "entities is empty; a proposal needs at least one entity")
	case len(proposal.Entities.all) > limit:
		return nil, newProblem(http.StatusRequestEntityTooLarge, "proposal_too_large", "entities has more than %d elements, the limit limits.commit_events", limit)
	}
	return proposal.Entities.all, nil
}

// storedProposal is a commit in the response of release 0.4.
type storedProposal struct {
	Entities []storedEntity `json:"entities"`
}

type storedEntity struct {
	TypeID   string `json:"typeId"`
	TypeName string `json:"typeName"`
	Key      string `json:"key"`
	Data     string `json:"data"`
}

// maxListedBytes limits the memory that listProposals uses.
const maxListedBytes = 128 * limits.MiB

// listProposals returns the newest commits of a type, newest first.
func listProposals(r *request) (any, error) {
	number, err := r.number("number", 10, 1)
	if err != nil {
		return nil, err
	}
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	typ := c.get(document.KindType, r.http.URL.Query().Get("type"))
	if !typ.exists() {
		return []storedProposal{}, nil
	}
	from, err := r.startOfNewest(nameOf(typ.id), number)
	if err != nil {
		return nil, err
	}
	all, ended, size := []storedProposal{}, true, 0
	spec := entitiesAfter(nameOf(typ.id), from)
	spec.Commits = true
	err = r.scan(r.ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
		if ended {
			all = append(all, storedProposal{})
		}
		last := &all[len(all)-1]
		last.Entities = append(last.Entities, storedEntity{typ.id, typ.current().Name, entityKey(e), string(e.Data)})
		ended, size = e.EndsCommit, size+eventwire.SizeEvent(&e.Event)
		return size <= maxListedBytes
	})
	if size > maxListedBytes {
		return nil, newProblem(http.StatusBadRequest, "invalid_parameter", "the proposals exceed %d bytes; use a smaller number", maxListedBytes)
	}
	slices.Reverse(all)
	return all[:min(number, uint64(len(all)))], err
}

// startOfNewest returns a position between two commits that is followed by at least the given number of a topic's
// commits, if it has that many. A backward read does not report commits, but the events of one have the same time.
func (r *request) startOfNewest(topic string, commits uint64) (from position.Position, err error) {
	spec := entitiesAfter(topic, from)
	spec.Backwards, spec.From = true, event.Point{Kind: event.End}
	var times uint64
	var later time.Time
	err = r.scan(r.ctx, spec, func(e *eventwire.Recorded, at position.Position) bool {
		if !e.RecordedTime.Equal(later) {
			times, later = times+1, e.RecordedTime
		}
		if times > commits {
			from = at
		}
		return times <= commits
	})
	return from, err
}
