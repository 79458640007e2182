package committed

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/descriptorpb"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/compat/committed/jq"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/schema"
)

var entityKinds = []string{"snapshot", "event", "command", "standalone", "revision"}

// checkType validates a type that is being posted. These rules are not part of parsing, because a stored type may
// break them.
func (s *session) checkType(ctx context.Context, e entry, v *version) error {
	t, kind := v.Type, ""
	if e.exists() {
		kind = e.current().Type.EntityKind
	}
	_, isPath := document.ParsePath(t.Discriminator)
	switch {
	case t.EntityKind != "" && !slices.Contains(entityKinds, t.EntityKind):
		return document.FieldError("type.entityKind", "is %.80q; it must be one of %s", t.EntityKind, strings.Join(entityKinds, ", "))
	case slices.Contains(entityKinds, kind) && t.EntityKind != kind:
		return document.FieldError("type.entityKind", "must stay %s; it cannot be changed or omitted once it is set", kind)
	case t.Discriminator != "" && t.EntityKind != "event":
		return document.FieldError("type.discriminator", "requires entityKind = \"event\"")
	case t.Discriminator != "" && !isPath:
		return document.FieldError("type.discriminator", "is %.80q; it must be the path of one value, such as $.kind", t.Discriminator)
	case t.Sample != "" && (t.Transform == "" || !json.Valid([]byte(t.Sample))):
		return document.FieldError("migration.validateAgainst", "must be JSON text, and requires migration.transform")
	}
	if t.Transform != "" {
		_, err := s.programs.Run(ctx, t.Transform, []byte(t.Sample))
		if failure, is := errors.AsType[*jq.Failure](err); is {
			return document.FieldError("migration.transform", "%s", failure)
		} else if err != nil {
			return err
		}
	}
	if !t.Protobuf {
		return nil
	}
	_, err := v.message()
	return err
}

// compileMessage returns the Protobuf message of a type. Its name may omit the package.
func compileMessage(d *document.Document) (*schema.Message, error) {
	const file = "schema.proto"
	var set *schema.Set
	var files descriptorpb.FileDescriptorSet
	descriptors, err := schema.Compile(context.Background(), file, map[string]string{file: d.Type.Schema})
	if err == nil {
		set, err = schema.Parse(descriptors)
	}
	if err = cmp.Or(err, proto.Unmarshal(descriptors, &files)); err != nil {
		return nil, document.FieldError("type.schema", "%s", errs.As(err).Message)
	}
	for _, f := range files.GetFile() {
		if m, found := set.Message(f.GetPackage() + "." + d.Name); found && f.GetName() == file {
			return m, nil
		}
	}
	if m, found := set.Message(d.Name); found {
		return m, nil
	}
	return nil, document.FieldError("type.name", "is %.80q, but type.schema has no message with that name", d.Name)
}

// checkProtoJSON validates the data of the ith entity of a proposal against a Protobuf type. Gesta's own schemas would
// store the data in binary form.
func checkProtoJSON(typ *version, i int, data []byte) error {
	m, err := typ.message()
	if err != nil {
		return err
	}
	if _, v := m.FromJSON(data); v != nil {
		return newProblem(http.StatusBadRequest, "schema_validation_failed", "entities[%d].%s %s", i, cmp.Or(v.Field, "data"), v.Rule)
	}
	return nil
}

// graphPoint is the number of commits in the interval that ends at X.
type graphPoint struct {
	X time.Time `json:"x"`
	Y int       `json:"y"`
}

// graphProposals counts the commits of a type in equal intervals, as in release 0.4.
func graphProposals(r *request) (any, error) {
	query := r.http.URL.Query()
	start, badStart := time.Parse(time.RFC3339, query.Get("start"))
	end, badEnd := time.Parse(time.RFC3339, query.Get("end"))
	points := make([]graphPoint, 100)
	step := end.Sub(start) / time.Duration(len(points))
	if badStart != nil || badEnd != nil || step <= 0 || start.Year() < 1970 || end.Year() > 2261 {
		return nil, newProblem(http.StatusBadRequest, "invalid_parameter",
			"start and end must be times such as 2026-01-01T00:00:00Z in the years 1970 to 2261, and start must be the earlier one")
	}
	for i := range points {
		points[i].X = start.Add(step * time.Duration(i+1))
	}
	spec := entitiesAfter(nameOf(r.id()), position.Position{})
	spec.From, spec.Commits = event.Point{Kind: event.AtTime, Time: start.UTC()}, true
	return points, r.scan(r.ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
		i := int64(e.RecordedTime.Sub(start) / step)
		if e.EndsCommit && i < int64(len(points)) {
			points[i].Y++
		}
		return i < int64(len(points))
	})
}
