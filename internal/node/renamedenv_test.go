package node

import (
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

func TestRenamedVariablesAreRefused(t *testing.T) {
	for _, c := range []struct{ former, current, value string }{
		{"GESTA_DISK_FLOOR", "GESTA_MIN_FREE_DISK", "1GiB"},
		{"GESTA_DOOR_CALLER", "GESTA_COMPAT_SUBJECT", "token:shop"},
		{"GESTA_HTTP_ANSWER_TIMEOUT", "GESTA_HTTP_WRITE_TIMEOUT", "45s"},
	} {
		_, err := LoadConfig(Sources{Env: []string{c.former + "=" + c.value}})
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), c.current) {
			t.Errorf("%s: got %v, want an invalid error that names %s", c.former, err, c.current)
		}
		config, err := LoadConfig(Sources{Env: []string{c.current + "=" + c.value}})
		if err != nil || config.unknownEnv != "" {
			t.Errorf("%s: got %v and the unknown variables %q, want it to be a setting", c.current, err, config.unknownEnv)
		}
	}
}
