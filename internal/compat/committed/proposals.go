package committed

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// proposedEntity is an entity in a request.
type proposedEntity struct {
	TypeID string          `json:"typeId"`
	Key    string          `json:"key"`
	Data   json.RawMessage `json:"data"`
	Delete bool            `json:"delete"`
	// TypeName is ignored. It is in the entities that release 0.4 lists, which a client may propose again.
	TypeName string `json:"typeName"`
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
	p := newProposal()
	for i, entity := range entities {
		typ := c.get(document.KindType, entity.TypeID)
		if !typ.exists() {
			return nil, newProblem(http.StatusBadRequest, "type_not_found", "entities[%d].typeId is %.80q, but there is no type with that ID", i, entity.TypeID)
		}
		if err := p.add(i, entity, typ, typ.current().Number, nil); err != nil {
			return nil, err
		}
	}
	return nil, p.write(r)
}

// proposal groups entities into the streams of one commit.
type proposal struct {
	streams []event.AppendSpec
	indexes map[[2]string]int // the index in streams of each type and key
	members map[int][]int     // the indexes of each stream's entities
}

// newProposal returns a proposal whose commit starts with the given streams.
func newProposal(first ...event.AppendSpec) *proposal {
	return &proposal{streams: first, indexes: map[[2]string]int{}, members: map[int][]int{}}
}

// add adds the ith entity, under a version of its type.
func (p *proposal) add(i int, entity proposedEntity, of entry, number int, metadata map[string]string) error {
	typ := of.versions[number-1]
	if len(entity.Data) == 0 && !typ.Type.Validate && slices.ContainsFunc(of.versions, (*version).enforcesJSONSchema) {
		entity.Data = []byte("null") // the topic's schema requires JSON in every version
	}
	e := event.Event{Type: resource.TypeUpsert, SchemaVersion: uint32(typ.Number), Data: entity.Data, Metadata: metadata}
	if entity.Delete {
		e.Type, e.Data = resource.TypeDelete, nil
	} else if typ.Type.Protobuf {
		if err := checkProtoJSON(typ, i, entity.Data); err != nil {
			return err
		}
	}
	at := p.addEvent(entity.TypeID, entity.Key, e)
	p.members[at] = append(p.members[at], i)
	return nil
}

// addEvent adds an event to a stream of a type, and returns the stream's index.
func (p *proposal) addEvent(typeID, key string, e event.Event) int {
	stream := [2]string{typeID, key}
	at, known := p.indexes[stream]
	if !known {
		at = len(p.streams)
		p.indexes[stream] = at
		p.streams = append(p.streams, event.AppendSpec{Topic: nameOf(typeID), Key: key})
	}
	p.streams[at].Events = append(p.streams[at].Events, e)
	return at
}

func (p *proposal) write(r *request) error {
	err := r.append(r.ctx, p.streams...)
	switch {
	case errs.CodeOf(err) == errs.TooLarge:
		return withCode(err, http.StatusRequestEntityTooLarge, "proposal_too_large").forEntities(p.members)
	case errs.CodeOf(err) == errs.Invalid && errs.As(err).Details["schema"] != "":
		return withCode(err, http.StatusBadRequest, "schema_validation_failed").forEntities(p.members)
	case errs.CodeOf(err) == errs.Invalid:
		return problemOf(err).forEntities(p.members)
	}
	return err
}

// commitPath matches the start of a field's path in a commit.
var commitPath = regexp.MustCompile(`^streams\[(\d+)\](?:\.events\[(\d+)\])?`)

// forEntities makes a problem name the field of the proposal instead of that of the commit. members holds the indexes
// of each stream's entities.
func (p *problem) forEntities(members map[int][]int) *problem {
	path := commitPath.FindStringSubmatch(p.Details["field"])
	if path == nil {
		return p
	}
	stream, _ := strconv.Atoi(path[1])
	n, _ := strconv.Atoi(path[2]) // 0 for a field of the stream
	if n < len(members[stream]) {
		entity := fmt.Sprintf("entities[%d]", members[stream][n])
		p.Message, p.Details = strings.Replace(p.Message, path[0], entity, 1), maps.Clone(p.Details)
		p.Details["field"] = entity + p.Details["field"][len(path[0]):]
	}
	return p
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
	d.DisallowUnknownFields()                                            // a misspelled "delete" or "key" would store another entity than intended
	if start, _ := d.Token(); start != nil && start != json.Delim('[') { // the text is valid JSON
		return errors.New("entities must be a list")
	}
	for l.all = nil; d.More() && len(l.all) <= l.limit; {
		var e proposedEntity
		err := d.Decode(&e)
		if mismatch, is := errors.AsType[*json.UnmarshalTypeError](err); is {
			err = fmt.Errorf("%s cannot be a JSON %s", cmp.Or(mismatch.Field, "an entity"), mismatch.Value)
		}
		if err != nil {
			return fmt.Errorf("entities[%d]: %w", len(l.all), err)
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
		return nil, newProblem(http.StatusRequestEntityTooLarge, "proposal_too_large", "a proposal can have at most %d entities; split it, or raise limits.commit_events", limit)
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
