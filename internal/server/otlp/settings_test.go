package otlp

import (
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// setOTelEnv sets these OpenTelemetry variables and clears all others.
func setOTelEnv(t *testing.T, set map[string]string) {
	t.Helper()
	for _, pair := range os.Environ() {
		if name, _, _ := strings.Cut(pair, "="); strings.HasPrefix(name, "OTEL_") {
			t.Setenv(name, "")
		}
	}
	for name, value := range set {
		t.Setenv(name, value)
	}
}

const collector = "http://127.0.0.1:4317"

func TestFromEnv(t *testing.T) {
	for name, c := range map[string]struct {
		set  map[string]string
		want Settings
	}{
		"nothing":    {nil, Settings{}},
		"all":        {map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector}, Settings{true, true}},
		"traces":     {map[string]string{"OTEL_EXPORTER_OTLP_TRACES_ENDPOINT": collector}, Settings{Traces: true}},
		"metrics":    {map[string]string{"OTEL_EXPORTER_OTLP_METRICS_ENDPOINT": collector, "OTEL_EXPORTER_OTLP_PROTOCOL": "grpc"}, Settings{Metrics: true}},
		"but none":   {map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector, "OTEL_METRICS_EXPORTER": "none"}, Settings{Traces: true}},
		"scraped":    {map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector, "OTEL_METRICS_EXPORTER": "prometheus"}, Settings{Traces: true}},
		"both":       {map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector, "OTEL_METRICS_EXPORTER": "prometheus, otlp"}, Settings{true, true}},
		"upper case": {map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector, "OTEL_TRACES_EXPORTER": "OTLP", "OTEL_EXPORTER_OTLP_PROTOCOL": "GRPC"}, Settings{true, true}},
		"disabled":   {map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector, "OTEL_SDK_DISABLED": "true"}, Settings{}},
		"no matter":  {map[string]string{"OTEL_EXPORTER_OTLP_PROTOCOL": "http/json"}, Settings{}},
	} {
		t.Run(name, func(t *testing.T) {
			setOTelEnv(t, c.set)
			if got, warnings := FromEnv(); len(warnings) > 0 || got != c.want {
				t.Errorf("%+v, %q", got, warnings)
			}
		})
	}
}

// Unsupported settings cause warnings and do not prevent a node from starting.
func TestUnsupportedSettingsAreSkipped(t *testing.T) {
	none := filepath.Join(t.TempDir(), "none.pem")
	for name, c := range map[string]struct {
		value string
		want  Settings
	}{
		"OTEL_EXPORTER_OTLP_PROTOCOL":            {"http/protobuf", Settings{}},
		"OTEL_EXPORTER_OTLP_METRICS_PROTOCOL":    {"http/json", Settings{Traces: true}},
		"OTEL_EXPORTER_OTLP_TRACES_COMPRESSION":  {"zstd", Settings{true, true}},
		"OTEL_EXPORTER_OTLP_CERTIFICATE":         {none, Settings{}},
		"OTEL_TRACES_EXPORTER":                   {"zipkin", Settings{Metrics: true}},
		"OTEL_METRICS_EXPORTER":                  {"otlp,console", Settings{true, true}},
		"OTEL_EXPORTER_OTLP_METRICS_ENDPOINT":    {"127.0.0.1:4317", Settings{Traces: true}},
		"OTEL_EXPORTER_OTLP_TRACES_CLIENT_KEY":   {none, Settings{Metrics: true}},
		"OTEL_EXPORTER_OTLP_METRICS_CERTIFICATE": {t.TempDir(), Settings{Traces: true}},
	} {
		t.Run(name, func(t *testing.T) {
			setOTelEnv(t, map[string]string{"OTEL_EXPORTER_OTLP_ENDPOINT": collector, name: c.value})
			got, warnings := FromEnv()
			if got != c.want || len(warnings) == 0 || !strings.Contains(warnings[0], name) {
				t.Errorf("%+v, %q", got, warnings)
			}
		})
	}
}

func TestInvalidAttributesAreIgnored(t *testing.T) {
	setOTelEnv(t, map[string]string{"OTEL_RESOURCE_ATTRIBUTES": "no equals sign"})
	var out strings.Builder
	r := newResource(t.Context(), Options{Version: "v1", Logger: slog.New(slog.NewTextHandler(&out, nil))})
	if !strings.Contains(r.String(), "service.name=gesta") || !strings.Contains(out.String(), "OTEL_RESOURCE_ATTRIBUTES") {
		t.Errorf("%v, %s", r, out.String())
	}
}

func TestErrorLogIsRateLimited(t *testing.T) {
	var out strings.Builder
	c := errorLogger{log: slog.New(slog.NewTextHandler(&out, nil))}
	for range 5 {
		c.Handle(errors.New("no collector"))
	}
	if n := strings.Count(out.String(), "no collector"); n != 1 {
		t.Errorf("logged %d times", n)
	}
	c.until.Store(0)
	c.Handle(errors.New("still no collector"))
	if !strings.Contains(out.String(), "still no collector") {
		t.Error("the error was not logged again after a minute")
	}
}

func TestDisabledByDefault(t *testing.T) {
	if p := Start(t.Context(), Options{}); p.Tracer() != nil || p.Close(t.Context()) != nil {
		t.Error("an exporter was started")
	}
}
