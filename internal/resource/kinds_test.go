package resource

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// declaredKinds returns the values of the package's constants whose names begin with Kind.
func declaredKinds(t *testing.T) (names []string) {
	t.Helper()
	constant := regexp.MustCompile(`\bKind[A-Z]\w* += "(\w+)"`)
	files, _ := filepath.Glob("*.go") // the pattern is valid
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, m := range constant.FindAllSubmatch(text, -1) {
			names = append(names, string(m[1]))
		}
	}
	slices.Sort(names)
	return names
}

// hasExpressions reports whether a value of a type can contain an expression or a template.
func hasExpressions(t reflect.Type) bool {
	switch t.Kind() {
	case reflect.Pointer, reflect.Slice, reflect.Map:
		return hasExpressions(t.Elem())
	case reflect.Struct:
		return slices.ContainsFunc(reflect.VisibleFields(t), func(f reflect.StructField) bool {
			return f.Tag.Get("template") != "" || hasExpressions(f.Type)
		})
	}
	return t == reflect.TypeFor[Expression]()
}

func TestEveryKindIsDescribed(t *testing.T) {
	if got, want := slices.Sorted(slices.Values(append(Kinds(), KindTypes))), declaredKinds(t); !slices.Equal(got, want) {
		t.Errorf("kinds describes %q, want %q", got, want)
	}
	for _, k := range kinds {
		if len(k.DeletionNotes) == 0 {
			t.Errorf("kind %s needs deletion notes", k.name)
		}
		if got, want := k.environment != nil, hasExpressions(k.body); got != want {
			t.Errorf("kind %s has an environment for expressions: %t, want %t", k.name, got, want)
		}
	}
}

func TestMayRejectEvents(t *testing.T) {
	for _, c := range []struct {
		kind, spec string
		want       bool
	}{
		{KindSchema, `{}`, true},
		{KindUnique, `{}`, true},
		{KindTopic, `{"schemas":"required"}`, true},
		{KindTopic, `{}`, false},
		{KindView, `{}`, false},
		{"newer", `{}`, false},
	} {
		r := Resource{Kind: c.kind, Versions: []Version{{Spec: []byte(c.spec)}}}
		if got := r.MayRejectEvents(); got != c.want {
			t.Errorf("%s %s: got %t, want %t", c.kind, c.spec, got, c.want)
		}
	}
}

func TestTopicDeletionNoteNamesTheResource(t *testing.T) {
	for _, kind := range append(Kinds(), "newer") {
		note := TopicDeletionNote(kind, "NAME")
		if !strings.HasPrefix(note, kind+" ") || !strings.Contains(note, " NAME ") {
			t.Errorf("got %q, want a note that starts with %s and contains the name", note, kind)
		}
	}
}
