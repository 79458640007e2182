package webhook

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/url"
	"strings"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsondata"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// Config configures one webhook handler.
type Config struct {
	URL           string
	Authorization string // value of the Authorization header, if any
	// InFlight is the maximum number of concurrent requests.
	InFlight int
	// Hello describes the kinds that the webhook serves, as an attaching handler would.
	Hello *gestav1.Hello
	// Timeout limits the duration of a request.
	Timeout time.Duration
	// RequestBytes limits the size of the events in one request. Longer histories are folded in parts.
	RequestBytes int
	// Reload, if not nil, reads the configuration again. It is called when the webhook refuses the credentials.
	Reload func() ([]Config, error)
	// Dial connects to the webhook or its proxy. It defaults to TCP.
	Dial func(ctx context.Context, addr string) (net.Conn, error)

	kinds map[string]*entity.KindConfig // the validated kinds of Hello, by name
}

const (
	// Defaults and limits for the configuration.
	defaultInFlight = 64
	maxInFlight     = 1024
	defaultTimeout  = 10 * time.Second
	maxHandlers     = 64

	defaultRequestBytes = 32 * limits.MiB
	minRequestBytes     = limits.MiB
	maxRequestBytes     = 256 * limits.MiB
)

// configFile is the JSON form of the configuration.
type configFile struct {
	Handlers []handlerConfig `json:"handlers"`
}

// handlerConfig is the JSON form of one webhook's Config.
type handlerConfig struct {
	URL           string          `json:"url"`
	Authorization string          `json:"authorization"`
	InFlight      int             `json:"in_flight"`
	Timeout       string          `json:"timeout"`
	RequestBytes  int             `json:"request_bytes"`
	Service       string          `json:"service"`
	Build         string          `json:"build"`
	Kinds         json.RawMessage `json:"kinds"`
}

// Parse parses a configuration of the form {"handlers": [{"url", "authorization", "in_flight", "timeout",
// "request_bytes", "service", "build", "kinds"}]}, where kinds is a list of gesta.v1.EntityKind in JSON. Errors are
// errs.Invalid or errs.TooLarge, and name the field.
func Parse(text []byte, lim *limits.Limits) ([]Config, error) {
	text, err := jsondata.Parse(text)
	if err != nil {
		return nil, invalidField("webhooks", "%w", err)
	}
	var f configFile
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&f); err != nil {
		return nil, invalidField("webhooks", "is not a valid webhook configuration: %w", err)
	}
	if len(f.Handlers) > maxHandlers {
		return nil, invalidField("handlers", "has %d webhooks; the maximum is %d", len(f.Handlers), maxHandlers)
	}
	var all []Config
	for i := range f.Handlers {
		c, err := f.Handlers[i].config(fmt.Sprintf("handlers[%d].", i), lim)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

// invalidField returns an errs.Invalid error whose message starts with the name of the offending field.
func invalidField(field, format string, args ...any) error {
	return errs.New(errs.Invalid, field+" "+format, args...).With("field", field)
}

// config validates the handler's settings and returns them as a Config with defaults filled in. prefix is the path to
// its fields, for error messages.
func (h *handlerConfig) config(prefix string, lim *limits.Limits) (c Config, err error) {
	c = Config{URL: h.URL, Authorization: h.Authorization, InFlight: cmp.Or(h.InFlight, defaultInFlight), Timeout: defaultTimeout, RequestBytes: cmp.Or(h.RequestBytes, defaultRequestBytes), Hello: &gestav1.Hello{}}
	if u, err := url.Parse(c.URL); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
		return c, invalidField(prefix+"url", "must be an http or https URL") // not quoted, because it can contain a password
	}
	if c.InFlight < 0 || c.InFlight > maxInFlight {
		return c, invalidField(prefix+"in_flight", "is %d; it must be between 1 and %d", c.InFlight, maxInFlight)
	}
	if c.RequestBytes < minRequestBytes || c.RequestBytes > maxRequestBytes {
		return c, invalidField(prefix+"request_bytes", "is %d; it must be between %d and %d", c.RequestBytes, minRequestBytes, maxRequestBytes)
	}
	if h.Timeout != "" {
		timeout, err := resource.ParseDuration(h.Timeout)
		if c.Timeout = time.Duration(timeout); err != nil || c.Timeout <= 0 {
			return c, invalidField(prefix+"timeout", "is %q; it must be a duration such as 10s", h.Timeout)
		}
	}
	if len(h.Kinds) > 0 {
		if err := protojson.Unmarshal([]byte(`{"kinds":`+string(h.Kinds)+`}`), c.Hello); err != nil {
			return c, invalidField(prefix+"kinds", "cannot be parsed: %w", err)
		}
	}
	for i, kind := range c.Hello.Kinds {
		if err := declared.Validate(kind); err != nil {
			return c, invalidField(prefix+"kinds", "is invalid: %w", err)
		}
		c.Hello.Kinds[i] = declared.WithFields(kind)
	}
	c.Hello.Service, c.Hello.Build, c.Hello.Protocol, c.Hello.Credit = h.Service, h.Build, entity.Protocol, uint32(c.InFlight)
	read, err := readHello(prefix, c.Hello, lim)
	if err != nil {
		return c, err
	}
	c.kinds = map[string]*entity.KindConfig{}
	for i := range read.Kinds {
		c.kinds[read.Kinds[i].Name] = &read.Kinds[i]
	}
	return c, nil
}

// readHello validates the Hello up front, rather than on every attach, and reports errors with the file's field names.
func readHello(prefix string, hello *gestav1.Hello, lim *limits.Limits) (*entity.Hello, error) {
	read, err := entity.ReadHello(hello, lim)
	if err == nil {
		return read, nil
	}
	e := errs.As(err)
	rename := func(text string) string { return strings.Replace(text, "hello.", prefix, 1) }
	return nil, errs.New(e.Code, "%s", rename(e.Message)).With("field", rename(e.Details["field"]))
}
