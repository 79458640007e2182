package committed

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// A field with variables must never be stored in expanded form, so a resource refers to it as a secret. The secret's
// name is a hash of the field, whose text is stored in documentsTopic before the resource is applied. Each node reads
// that text and expands it from its own environment.

const (
	secretPrefix = "committed-field-"
	typeTemplate = "template.defined"
	// secretTimeout bounds the first lookup of a secret on a node.
	secretTimeout = 4 * time.Second
)

// template is a field of a document. Its JSON form is stored in the log.
type template struct {
	Field string `json:"field"`
	Text  string `json:"text"`
	// Dialect is set if the field is a connection string.
	Dialect document.Dialect `json:"dialect,omitempty"`
}

func connectionOf(d *document.Database) template {
	return template{Field: d.Connection.Field, Text: d.Connection.Text, Dialect: d.Dialect}
}

func (t template) value(env document.Lookup) (string, error) {
	field := document.Template{Field: t.Field, Text: t.Text}
	if t.Dialect != "" {
		return (&document.Database{Dialect: t.Dialect, Connection: field}).URL(env)
	}
	return field.Expand(env)
}

// resourceText returns the form of a field in a resource: its value if it has no variables, and otherwise a secret.
func (s *session) resourceText(ctx context.Context, t template) (resource.Text, error) {
	if !(document.Template{Text: t.Text}).HasVariables() {
		value, err := t.value(s.Env)
		return resource.Text{Value: value}, err
	}
	data, _ := json.Marshal(t) // cannot fail for strings
	sum := sha256.Sum256(data)
	secret := resource.Text{Secret: secretPrefix + hex.EncodeToString(sum[:16])}
	_, err := s.loadTemplate(ctx, secret.Secret)
	if errs.CodeOf(err) == errs.NotFound {
		err = s.append(ctx, event.AppendSpec{Topic: documentsTopic, Key: secret.Secret, Events: []event.Event{{Type: typeTemplate, Data: data}}})
	}
	return secret, err
}

// loadTemplate returns the field that a secret stands for.
func (s *session) loadTemplate(ctx context.Context, name string) (t template, err error) {
	if cached, known := s.templates.Load(name); known {
		return cached.(template), nil
	}
	found := false
	spec := event.ReadSpec{Scope: event.ScopeStream, Topic: []byte(documentsTopic), Key: []byte(name)}
	err = s.scan(ctx, spec, func(e *eventwire.Recorded, _ position.Position) bool {
		found = json.Unmarshal(e.Data, &t) == nil
		return false
	})
	if found {
		s.templates.Store(name, t)
	} else if err == nil {
		err = errs.New(errs.NotFound, "secret %s is not defined in topic %s", name, documentsTopic)
	}
	return t, err
}

// Secret returns the value of a secret on this node. defined is false if the name does not belong to a document.
func (s *Server) Secret(name string) (value string, defined bool, err error) {
	if !strings.HasPrefix(name, secretPrefix) {
		return "", false, nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, secretTimeout)
	defer cancel()
	var t template
	own, err := s.newSession(authz.Server())
	if err == nil {
		t, err = own.loadTemplate(ctx, name)
	}
	if err == nil {
		value, err = t.value(s.Env)
	}
	if err != nil { // another node, or this one after a restart, may succeed
		return "", true, errs.New(errs.Unavailable, "%s", errs.As(err).Message).With("secret", name)
	}
	return value, true, nil
}
