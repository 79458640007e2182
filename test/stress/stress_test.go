package main

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testkit"
)

const original = `package p

const size = 3

type fake struct{}

func (*fake) Read() { println("read") }

func start() { println(size) }

func TestA(t *testing.T) { start() }

func TestB(t *testing.T) {
	use(&fake{})
	open("testdata/b")
}
`

func TestChangedTests(t *testing.T) {
	edit := func(old, new string) map[string]string {
		return map[string]string{"p/p_test.go": strings.Replace(original, old, new, 1)}
	}
	for name, c := range map[string]struct {
		files map[string]string
		want  string
	}{
		"comment":             {edit("\topen", "\n\t// Opens it.\n\topen"), ""},
		"moved":               {map[string]string{"p/p_test.go": "package p", "p/q_test.go": original}, ""},
		"body":                {edit("{ start() }", "{}"), "TestA"},
		"constant of a start": {edit("3", "4"), "TestA"},
		"method of a fake":    {edit(`"read"`, `"x"`), "TestB"},
		"test data":           {map[string]string{"p/testdata/b": "x"}, "TestB"},
		"untracked file":      {map[string]string{"p/c_test.go": "package p\nfunc TestC() {}"}, "TestC"},
		"other platform":      {map[string]string{"p/c_plan9_test.go": "package p\nfunc TestC() {}"}, ""},
		"TestMain":            {edit("const", "func TestMain() {}\nconst"), "TestA|TestB"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
			writeFiles(t, map[string]string{"p/p_test.go": original})
			for _, command := range []string{"init", "add .", "-c user.name=t -c user.email=t@example.com commit -m first"} {
				if _, err := output("git", strings.Fields(command)...); err != nil {
					t.Fatal(err)
				}
			}
			writeFiles(t, c.files)
			var want []target
			if c.want != "" {
				want = []target{{"p", "^(" + c.want + ")$"}}
			}
			if got, err := changedTests(""); err != nil || !reflect.DeepEqual(got, want) {
				t.Errorf("got %v, %v; want %v", got, err, want)
			}
		})
	}
}

func TestOneFailedRunFailsAll(t *testing.T) {
	testkit.Slow(t, "compiles a test")
	t.Chdir(t.TempDir())
	writeFiles(t, map[string]string{"go.mod": "module p", "p_test.go": `package p
import ("os"; "testing")
func TestFailsOnce(t *testing.T) { if os.Mkdir("first", 0o755) == nil { t.Fail() } }`})
	var out strings.Builder
	r := &runner{out: &out, runs: 5}
	err := r.stress([]target{{dir: "."}})
	if err == nil || r.passed != 4 || r.failed != 1 || !strings.Contains(out.String(), "TEST_SEED=") {
		t.Errorf("got %v, with the output:\n%s", err, &out)
	}
}

func writeFiles(t *testing.T, files map[string]string) {
	t.Helper()
	for name, text := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}
