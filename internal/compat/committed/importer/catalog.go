package importer

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

// config is a document as the API returns it. For a type, Committed returns only a summary.
type config struct {
	Kind                      document.Kind
	ID, Name, MimeType, Data  string
	EntityKind, Discriminator string
	// Versions is the number of a type's versions.
	Versions int
}

func (c config) String() string { return string(c.Kind) + "/" + c.ID }

func (c config) parse() (*document.Document, error) {
	return document.Parse(c.Kind, []byte(c.Data), strings.HasPrefix(c.MimeType, mimeJSON))
}

// catalog lists documents in a stable order.
type catalog []config

func (c catalog) of(kind document.Kind) catalog {
	return slices.DeleteFunc(slices.Clone(c), func(d config) bool { return d.Kind != kind })
}

// find returns the document that is named KIND/ID, or the zero value.
func (c catalog) find(name string) (found config, exists bool) {
	if i := slices.IndexFunc(c, func(d config) bool { return d.String() == name }); i >= 0 {
		return c[i], true
	}
	return config{}, false
}

// capturedTypes returns a new key converter for each type that has an ingestable, by ID.
func (c catalog) capturedTypes() map[string]*keyConverter {
	types := map[string]*keyConverter{}
	for _, in := range c.of(document.KindIngestable) {
		d, _ := in.parse() // checked by readCatalog
		for _, t := range d.Ingestable.Topics {
			types[t.Rows.Topic] = &keyConverter{d.Ingestable.Dialect, t.Rows, map[int]bool{}}
		}
	}
	return types
}

// list returns the server's documents of some kinds.
func (s Server) list(ctx context.Context, kinds ...document.Kind) (all catalog, err error) {
	for _, kind := range kinds {
		var listed catalog
		if err := s.get(ctx, "/v1/"+string(kind), &listed); err != nil {
			return nil, err
		}
		slices.SortFunc(listed, func(a, b config) int { return cmp.Compare(a.ID, b.ID) })
		for _, c := range listed {
			var versions []struct{}
			if kind == document.KindType {
				if err := s.get(ctx, pathOf(kind, c.ID)+"/versions", &versions); err != nil {
					return nil, err
				}
			}
			c.Kind, c.Versions = kind, len(versions)
			all = append(all, c)
		}
	}
	return all, nil
}

func (s Server) typeVersion(ctx context.Context, id string, number int) (c config, err error) {
	err = s.get(ctx, fmt.Sprint(pathOf(document.KindType, id), "/versions/", number), &c)
	c.Kind = document.KindType
	return c, err
}

// post posts a document to a path, and returns the server's warnings.
func (s Server) post(ctx context.Context, path string, c config) (warnings []string, err error) {
	var result struct{ Warnings []string }
	err = s.call(ctx, http.MethodPost, path, c.MimeType, []byte(c.Data), &result)
	return result.Warnings, err
}

// readCatalog returns the documents to copy. They include the ingestables that were deleted for their handover.
func (m *migration) readCatalog(ctx context.Context) (catalog, error) {
	all, err := m.From.list(ctx, document.Kinds...)
	if errs.CodeOf(err) == errs.NotFound {
		return nil, withRemedy(err, "--from must be the URL of Committed 0.7 or later")
	} else if err != nil {
		return nil, err
	}
	for _, id := range slices.Sorted(maps.Keys(m.state.Captures)) {
		c := m.state.Captures[id]
		_, exists := all.find(c.Document.String())
		c.Deleted = !exists
		if c.Deleted {
			all = append(all, c.Document)
		}
	}
	for _, name := range m.ExcludedDocuments {
		if _, exists := all.find(name); !exists {
			return nil, errs.New(errs.Invalid, "--exclude names %.200q, which is not an index or one of Committed's documents", name)
		}
	}
	all = slices.DeleteFunc(all, func(c config) bool { return c.isTemporary() || m.excludes(c) })
	for _, c := range all {
		if _, err := c.parse(); err != nil && c.Kind != document.KindType {
			return nil, withRemedy(err, "change %s in Committed, or pass --exclude %[1]s", c)
		}
	}
	return all, nil
}

func (m *migration) excludes(c config) bool { return slices.Contains(m.ExcludedDocuments, c.String()) }

// skipsHistory reports whether a document is a syncable for which a repeated delivery would not be idempotent.
func (c config) skipsHistory() bool {
	d, err := c.parse()
	return err == nil && (d.Webhook != nil || (d.Table != nil && len(d.Table.Key) == 0))
}

// copyDocuments posts the documents that Gesta lacks. It keeps one that an operator has posted instead.
func (m *migration) copyDocuments(ctx context.Context, kind document.Kind) error {
	present, err := m.To.list(ctx, kind)
	if err != nil {
		return err
	}
	for _, c := range m.state.Catalog.of(kind) {
		path := pathOf(kind, c.ID)
		if kind == document.KindIngestable || c.skipsHistory() {
			path = "/v1/import" + strings.TrimPrefix(path, "/v1")
		}
		var warnings []string
		switch found, exists := present.find(c.String()); {
		case m.excludes(c):
			warnings = []string{"it is excluded"}
		case !exists:
			warnings, err = m.To.post(ctx, path, c)
		case found.Data != c.Data:
			warnings = []string{"Gesta already has a different document with this ID, which was kept"}
		}
		if errs.CodeOf(err) == errs.Invalid {
			return withRemedy(err, "remove the cause, post a corrected document to that URL, or pass --exclude %s", c)
		} else if err != nil {
			return err
		}
		for _, warning := range warnings {
			m.state.Report.Notes = append(m.state.Report.Notes, c.String()+": "+warning)
		}
	}
	return nil
}
