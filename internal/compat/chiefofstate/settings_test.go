package chiefofstate

import (
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func parse(t *testing.T, environ ...string) (Settings, []string) {
	t.Helper()
	s, ignored, err := ParseSettings(environ)
	if err != nil {
		t.Fatal(err)
	}
	return s, ignored
}

func TestDefaults(t *testing.T) {
	s, ignored := parse(t, "PATH=/bin", "COS_NUM_SHARDS=", "GESTA_DATA=/data")
	if s.GRPC != "0.0.0.0:9000" || s.HTTP != "" || s.Tags != 9 || s.CommandTimeout != 5*time.Second || s.WriteSide.Timeout != time.Minute ||
		s.Subscriptions || s.ReadSides.Enabled || s.Journal.Configured || s.Replicas != 1 || s.Kubernetes || s.LogLevel != "" || len(ignored) > 0 {
		t.Errorf("%+v, ignored %v", s, ignored)
	}
}

// TestEveryVariableHasAnEffect sets each variable to a non-default value and checks that the settings change.
func TestEveryVariableHasAnEffect(t *testing.T) {
	given := map[string]string{
		"COS_DEPLOYMENT_MODE": "Kubernetes", "COS_REPLICA_COUNT": "3", "COS_SERVER_PROTOCOL": "BOTH", "COS_WRITE_SIDE_PROTOCOL": "http",
		"COS_GRPC_KEEPALIVE_WITHOUT_CALLS": "no", "OTEL_JAVAAGENT_ENABLED": "false", "LOG_LEVEL": "info", "LOG_STYLE": "SIMPLE",
		"COS_COMMAND_HANDLER_TIMEOUT": "600", "COS_GRPC_CALLS_TIMEOUT": "1500", "COS_GRPC_KEEPALIVE_TIME": "1m", "COS_GRPC_KEEPALIVE_TIMEOUT": "10 seconds",
		"COS_NUM_SHARDS": "16", "COS_JOURNAL_LOGICAL_DELETION": "true", "COS_DISABLE_SNAPSHOT": "true", "COS_SNAPSHOT_FREQUENCY": "50",
		"COS_NUM_SNAPSHOTS_TO_RETAIN": "3",
	}
	all := defaults()
	for name := range all.setters(&listenConfig{}) {
		value := given[name]
		if value == "" {
			switch {
			case strings.HasSuffix(name, "PORT"):
				value = "7"
			case strings.HasSuffix(name, "_ENABLED"), strings.HasSuffix(name, "_TLS"), strings.HasSuffix(name, "_VALIDATION"):
				value = "yes"
			default:
				value = "some"
			}
		}
		with := []string{name + "=" + value, "COS_SERVER_PROTOCOL=both"}
		before, _ := parse(t, with[1])
		if name == "COS_SERVER_PROTOCOL" {
			before, _ = parse(t)
		}
		if after, ignored := parse(t, with...); reflect.DeepEqual(before, after) || len(ignored) > 0 {
			t.Errorf("%s=%s changes nothing; ignored: %v", name, value, ignored)
		}
	}
}

func TestValues(t *testing.T) {
	s, _ := parse(t, "COS_COMMAND_HANDLER_TIMEOUT=600", "COS_GRPC_CALLS_TIMEOUT=1500", "COS_GRPC_KEEPALIVE_TIME=1m",
		"COS_WRITE_PERSISTED_HEADERS= X-User,,trace-bin ", "COS_SERVER_PROTOCOL=http", "COS_HTTP_PORT=81", "COS_DB_HOST=db", "COS_DB_PASSWORD= p ",
		"COS_READ_SIDE_CONFIG__HOST__READSIDE_1=h")
	if s.CommandTimeout != 10*time.Minute || s.WriteSide.Timeout != 1500*time.Millisecond || s.Keepalive.Time != time.Minute {
		t.Errorf("durations: %+v", s)
	}
	if !slices.Equal(s.WriteSide.Persisted, []string{"X-User", "trace-bin"}) || s.GRPC != "" || s.HTTP != "0.0.0.0:81" {
		t.Errorf("%+v", s)
	}
	if !s.Journal.Configured || s.Journal.Host != "db" || s.Journal.Password != " p " || s.ReadSides.Variables["HOST__READSIDE_1"] != "h" {
		t.Errorf("%+v", s)
	}
}

// TestObsoleteVariablesAreIgnored covers obsolete variables, values that later releases reject, and Kubernetes service
// links.
func TestObsoleteVariablesAreIgnored(t *testing.T) {
	s, ignored := parse(t, "COS_ENCRYPTION_CLASS=x", "COS_DB_POOL_MAX_SIZE=5", "TRACE_HOST=h", "COS_NUM_SHARDS=0", "LOG_LEVEL=loud",
		"COS_PORT=tcp://10.0.0.1:9000", "COS_SERVICE_HOST=10.0.0.1", "COS_PORT_9000_TCP_ADDR=10.0.0.1", "COS_GRPC_CALLS_TIMEOUT=0")
	want := []string{"COS_DB_POOL_MAX_SIZE", "COS_ENCRYPTION_CLASS", "COS_GRPC_CALLS_TIMEOUT", "COS_NUM_SHARDS", "LOG_LEVEL", "TRACE_HOST"}
	if !slices.Equal(ignored, want) || s.Tags != 9 || s.GRPC != "0.0.0.0:9000" || s.WriteSide.Timeout != time.Minute {
		t.Errorf("ignored %v, %+v", ignored, s)
	}
}

func TestErrorsNameTheVariable(t *testing.T) {
	for _, pair := range []string{"COS_PORT=x", "COS_PORT=70000", "COS_NUM_SHARDS=many", "COS_READ_SIDE_ENABLED=maybe", "COS_SERVER_PROTOCOL=soap",
		"COS_COMMAND_HANDLER_TIMEOUT=5 parsecs", "COS_GRPC_CALLS_TIMEOUT=soon"} {
		name, _, _ := strings.Cut(pair, "=")
		_, _, err := ParseSettings([]string{pair})
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), name) || errs.As(err).Details["field"] != name {
			t.Errorf("%s: %v", pair, err)
		}
	}
}

// TestCompaction checks that entities retain all events unless both deletion and snapshots are enabled.
func TestCompaction(t *testing.T) {
	for environ, want := range map[string]int{
		"": 0, "COS_SNAPSHOT_FREQUENCY=10": 0, "COS_JOURNAL_LOGICAL_DELETION=true": 200, "COS_JOURNAL_LOGICAL_DELETION=true COS_DISABLE_SNAPSHOT=true": 0,
		"COS_JOURNAL_LOGICAL_DELETION=yes COS_SNAPSHOT_FREQUENCY=10 COS_NUM_SNAPSHOTS_TO_RETAIN=5":   50,
		"COS_JOURNAL_LOGICAL_DELETION=yes COS_SNAPSHOT_FREQUENCY=0 COS_NUM_SNAPSHOTS_TO_RETAIN=1000": 10_000,
	} {
		if s, _ := parse(t, strings.Fields(environ)...); s.Compaction.RetainedEvents() != want {
			t.Errorf("%s: %d events retained, want %d", environ, s.Compaction.RetainedEvents(), want)
		}
	}
}
