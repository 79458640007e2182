package confluent

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/kafka"
	"github.com/gesta-db/gesta/internal/resource"
)

// Limits on what is requested from a registry.
const (
	requestTimeout = 10 * time.Second
	maxSchemaBytes = 4 << 20 // for a schema together with its references
	maxReferences  = 200     // direct and indirect
)

// The formats of schemas, as the registry names them.
const (
	formatAvro     = "AVRO"
	formatProtobuf = "PROTOBUF"
	formatJSON     = "JSON"
)

// client calls the REST API of a registry.
type client struct {
	config *resource.SchemaRegistry
	text   func(resource.Text) (string, error)
	http   *http.Client
}

func newClient(config *resource.SchemaRegistry, text func(resource.Text) (string, error)) (*client, error) {
	tls, err := kafka.LoadTLS(config.TLS)
	if err != nil {
		return nil, fmt.Errorf("schema_registry.%w", err)
	}
	return &client{config: config, text: text, http: &http.Client{
		// Requests are rare, so connections are not kept, and there is nothing to close.
		Transport: &http.Transport{Proxy: http.ProxyFromEnvironment, TLSClientConfig: tls, DisableKeepAlives: true},
		Timeout:   requestTimeout,
		// A redirect could send the credentials to another server.
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

// document is a schema as the registry represents it.
type document struct {
	ID         int32       `json:"id,omitempty"`
	Schema     string      `json:"schema"`
	Format     string      `json:"schemaType,omitempty"` // empty for Avro
	References []reference `json:"references,omitempty"`
	Rules      *struct {
		Domain   []json.RawMessage `json:"domainRules"`
		Encoding []json.RawMessage `json:"encodingRules"`
	} `json:"ruleSet,omitempty"`
}

// reference names a schema that another one imports.
type reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// file is the text of a referenced schema, with the name under which it is imported.
type file struct{ name, text string }

// call sends a request and decodes the response into result. It is a POST if there is a body.
func (c *client) call(ctx context.Context, path string, body *document, result any) error {
	method, content := http.MethodGet, []byte(nil)
	if body != nil {
		method = http.MethodPost
		content, _ = json.Marshal(body) // cannot fail: it contains only strings and numbers
	}
	request, err := http.NewRequestWithContext(ctx, method, strings.TrimRight(c.config.URL, "/")+path, bytes.NewReader(content))
	if err != nil {
		return err
	}
	const mediaType = "application/vnd.schemaregistry.v1+json"
	request.Header.Set("Accept", mediaType+", application/json")
	if body != nil {
		request.Header.Set("Content-Type", mediaType)
	}
	secrets, err := c.authorize(request)
	if err != nil {
		return fmt.Errorf("cannot read the credentials for the schema registry: %w", err)
	}
	response, err := c.http.Do(request)
	if err != nil {
		return fmt.Errorf("cannot reach the schema registry: %w", err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxSchemaBytes+1))
	switch {
	case err != nil:
		return fmt.Errorf("failed to read the response of the schema registry at %s: %w", c.config.URL, err)
	case response.StatusCode != http.StatusOK:
		return responseError(request, response.StatusCode, text, secrets)
	case len(text) > maxSchemaBytes:
		return schemaError("the schema at %s is larger than %d bytes", request.URL, maxSchemaBytes)
	case json.Unmarshal(text, result) != nil:
		return fmt.Errorf("the response to %s %s is not that of a schema registry; check schema_registry.url", method, request.URL)
	}
	return nil
}

// authorize adds the current credentials to a request, and returns a Redactor for them.
func (c *client) authorize(request *http.Request) (redact.Redactor, error) {
	switch {
	case c.config.User != "":
		password, err := c.text(c.config.Password)
		encoded := base64.StdEncoding.EncodeToString([]byte(c.config.User + ":" + password))
		request.Header.Set("Authorization", "Basic "+encoded)
		return redact.Of(password, encoded), err
	case c.config.Token != resource.Text{}:
		token, err := c.text(c.config.Token)
		request.Header.Set("Authorization", "Bearer "+token)
		return redact.Of(token), err
	}
	return redact.Redactor{}, nil
}

// responseError returns the error for an unsuccessful response.
func responseError(request *http.Request, status int, body []byte, secrets redact.Redactor) error {
	var detail struct {
		Code    int    `json:"error_code"`
		Message string `json:"message"`
	}
	_ = json.Unmarshal(body, &detail) // a proxy may respond with anything
	text := fmt.Sprintf("the schema registry responded to %s %s with %d %s", request.Method, request.URL, status, http.StatusText(status))
	if detail.Message != "" {
		text += fmt.Sprintf(" (%.300q)", secrets.Redact(detail.Message))
	}
	switch {
	case status == http.StatusUnauthorized:
		return errors.New(text + "; check the credentials in schema_registry")
	case status == http.StatusForbidden:
		return &classified{errInconclusive, text + "; check the credentials in schema_registry and their permissions"}
	// Only the registry's own codes, such as 40403, mean that a schema is missing. A bare 404 indicates a wrong URL.
	case status == http.StatusNotFound && detail.Code/100 == status, status == http.StatusConflict, status == http.StatusUnprocessableEntity:
		return schemaError("%s", text)
	case status == http.StatusNotFound:
		return &classified{errInconclusive, text + "; check schema_registry.url"}
	}
	return errors.New(text)
}

// get returns the schema at a path.
func (c *client) get(ctx context.Context, path string) (*document, error) {
	var d document
	if err := c.call(ctx, path, nil, &d); err != nil {
		return nil, err
	}
	if d.Schema == "" {
		return nil, fmt.Errorf("the response to GET %s contains no schema; check schema_registry.url", path)
	}
	return &d, nil
}

func subjectPath(subject string) string { return "/subjects/" + url.PathEscape(subject) }

// versionPath returns the path of a subject's version. Version 0 is the latest.
func versionPath(subject string, version int) string {
	if version <= 0 {
		return subjectPath(subject) + "/versions/latest"
	}
	return subjectPath(subject) + "/versions/" + strconv.Itoa(version)
}

// references returns the schemas that a document imports, directly or indirectly, in dependency order.
func (c *client) references(ctx context.Context, d *document) (files []file, err error) {
	seen, size := map[reference]bool{}, len(d.Schema)
	var visit func(*document) error
	visit = func(d *document) error {
		for _, r := range d.References {
			if seen[r] {
				continue
			}
			if seen[r] = true; len(seen) > maxReferences {
				return schemaError("the schema has more than %d references", maxReferences)
			}
			imported, err := c.get(ctx, versionPath(r.Subject, r.Version))
			if errors.Is(err, ErrSchema) { // old records remain readable after a soft deletion
				imported, err = c.get(ctx, versionPath(r.Subject, r.Version)+"?deleted=true")
			}
			if err != nil {
				return err
			}
			if size += len(imported.Schema); size > maxSchemaBytes {
				return schemaError("the schema and its references are larger than %d bytes", maxSchemaBytes)
			}
			if err := visit(imported); err != nil {
				return err
			}
			files = append(files, file{r.Name, imported.Schema})
		}
		return nil
	}
	err = visit(d)
	return files, err
}

// errInconclusive is the class of the responses that a working registry can give for a schema that does not exist.
var errInconclusive = errors.New("inconclusive response")

// Check verifies that the registry is reachable and accepts the credentials. A principal need not be allowed to list
// subjects, so it asks for a schema that cannot exist. The notes are warnings for the operator.
func (c *client) Check(ctx context.Context) (notes []string, err error) {
	switch _, err := c.get(ctx, "/schemas/ids/0"); {
	case errors.Is(err, errInconclusive):
		return []string{"access to the schema registry could not be verified: " + err.Error()}, nil
	case errors.Is(err, ErrSchema):
		return nil, nil
	default:
		return nil, err
	}
}
