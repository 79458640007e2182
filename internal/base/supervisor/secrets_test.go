package supervisor

import (
	"io/fs"
	"testing"
	"testing/synctest"
	"time"
)

func TestSecretVersions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		values := map[string]string{"a": "1"}
		s := NewSecrets(func(name string) (string, error) {
			if values[name] == "" {
				return "", fs.ErrNotExist
			}
			return values[name], nil
		})
		names := []string{"a", "b"}
		for _, step := range []struct {
			name, value string
			changes     bool
		}{
			{"a", "1", false}, {"other", "1", false}, {"a", "2", true}, {"a", "", false}, {"a", "2", false}, {"b", "1", true},
		} {
			before := s.Version(names)
			values[step.name] = step.value
			<-time.After(pollInterval)
			if changed := s.Version(names) != before; changed != step.changes {
				t.Errorf("%+v: changed is %t", step, changed)
			}
		}
	})
}
