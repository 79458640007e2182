package otlp

import (
	"fmt"
	"net/url"
	"os"
	"strings"
)

// Settings holds the signals that the environment enables.
type Settings struct {
	Traces, Metrics bool
}

// Any reports whether any signal is enabled.
func (s Settings) Any() bool { return s.Traces || s.Metrics }

const prefix = "OTEL_EXPORTER_OTLP_"

// FromEnv reads the settings from the environment. An unsupported setting is skipped with a warning that names the
// variable, so that telemetry never prevents a node from starting.
func FromEnv() (s Settings, warnings []string) {
	if strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") {
		return s, nil
	}
	warn := func(name, format string, args ...any) {
		warnings = append(warnings, "environment variable "+name+" "+fmt.Sprintf(format, args...))
	}
	return Settings{Traces: signalEnabled("TRACES", warn), Metrics: signalEnabled("METRICS", warn)}, warnings
}

type warning func(name, format string, args ...any)

// signalEnabled reports whether a signal is exported.
func signalEnabled(signal string, warn warning) bool {
	name, endpoint := lookup(signal, "ENDPOINT")
	if endpoint == "" || !otlpSelected(signal, warn) {
		return false
	}
	if u, err := url.Parse(endpoint); err != nil || u.Scheme == "" {
		warn(name, "has invalid value %q, so export is disabled; use a URL such as http://127.0.0.1:4317, or https for TLS", endpoint)
		return false
	}
	return configSupported(signal, warn)
}

// otlpSelected reports whether a signal's exporter list, which defaults to otlp, includes otlp.
func otlpSelected(signal string, warn warning) (selected bool) {
	name := "OTEL_" + signal + "_EXPORTER"
	for exporter := range strings.SplitSeq(os.Getenv(name), ",") {
		switch exporter = strings.ToLower(strings.TrimSpace(exporter)); exporter {
		case "", "otlp":
			selected = true
		case "none":
			return false
		case "prometheus": // /metrics is always available for scraping
		default:
			warn(name, "names unknown exporter %q; use otlp or none (metrics can also be scraped at /metrics)", exporter)
		}
	}
	return selected
}

// configSupported reports whether a signal can be exported with the configured protocol and certificates.
func configSupported(signal string, warn warning) bool {
	if name, protocol := lookup(signal, "PROTOCOL"); protocol != "" && !strings.EqualFold(protocol, "grpc") {
		warn(name, "has unsupported value %q, so export is disabled; unset it or set it to grpc, and use the collector's gRPC port (usually 4317)", protocol)
		return false
	}
	if name, compression := lookup(signal, "COMPRESSION"); compression != "" && compression != "none" && compression != "gzip" {
		warn(name, "has unsupported value %q and is ignored; use none or gzip", compression)
	}
	for _, suffix := range []string{"CERTIFICATE", "CLIENT_CERTIFICATE", "CLIENT_KEY"} {
		name, file := lookup(signal, suffix)
		if file == "" {
			continue
		}
		if _, err := os.ReadFile(file); err != nil {
			warn(name, "names an unreadable file, so export is disabled: %v", err)
			return false
		}
	}
	return true
}

// lookup returns the signal-specific variable if it is set, and otherwise the general one.
func lookup(signal, suffix string) (name, value string) {
	name = prefix + signal + "_" + suffix
	if value = strings.TrimSpace(os.Getenv(name)); value == "" {
		name = prefix + suffix
		value = strings.TrimSpace(os.Getenv(name))
	}
	return name, value
}
