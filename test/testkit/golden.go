package testkit

import (
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"testing"
)

// CheckGoldenJSON decodes each file that matches a pattern, and encodes the result again. It fails the test if a value
// other than false, zero or an empty one is lost or has changed.
func CheckGoldenJSON(t *testing.T, pattern string, decode func(text []byte) (any, error)) {
	t.Helper()
	files, err := filepath.Glob(pattern)
	if err != nil || len(files) == 0 {
		t.Fatalf("no file matches %s: %v", pattern, err)
	}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		decoded, err := decode(text)
		if err != nil {
			t.Fatalf("%s: %v", file, err)
		}
		again, err := json.Marshal(decoded)
		if err != nil {
			t.Fatal(err)
		}
		var was, is any
		if json.Unmarshal(text, &was) != nil || json.Unmarshal(again, &is) != nil || !keeps(was, is) {
			t.Errorf("%s was decoded as %s, want %s", file, again, text)
		}
	}
}

func keeps(was, is any) bool {
	switch was := was.(type) {
	case map[string]any:
		members, _ := is.(map[string]any)
		for name, member := range was {
			if !keeps(member, members[name]) {
				return false
			}
		}
		return true
	case []any:
		return len(was) == 0 && is == nil || reflect.DeepEqual(was, is)
	}
	return was == is || is == nil && reflect.ValueOf(was).IsZero()
}
