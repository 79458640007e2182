package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

var javaChanges = []struct {
	before, after string
	breaks        bool
}{
	{"class A { public void f() {} }", "class A { void f() {} }", true},
	{"class A { public void f(int n) {} }", "class A { public void f(long n) {} }", true},
	{"class A { public void f(int... n) {} }", "class A { public void f(int[] n) {} }", true},
	{"class A { public void f() {} }", "class A { public void f() throws Exception {} }", true},
	{"class A { public static void f() {} }", "class A { public void f() {} }", true},
	{"class A { public static final int N = 1; }", "class A { public static final int N = 2; }", true},
	{"class A { public class B {} }", "class A { public class B { private B() {} } }", true},
	{"class A {}", "final class A {}", true},
	{"class A<T> {}", "class A<T extends Number> {}", true},
	{"class A implements Cloneable {}", "class A {}", true},
	{"class A extends B {} class B { public void f() {} }", "class A extends B {} class B {}", true},
	{"interface A { Iterable<Long> f(); }", "interface A { Iterable<String> f(); }", true},
	{"interface A {}", "interface A { void f(); }", true},
	{"interface A {}", "interface A extends Runnable {}", true},
	{"enum A { X, Y }", "enum A { X }", true},
	{"record A(int x, int y) {}", "record A(int y, int x) {}", true},
	{"@interface A { int n() default 1; }", "@interface A { int n(); }", true},
	{
		"sealed interface A { enum B implements A {} }",
		"sealed interface A { enum B implements A {} enum C implements A {} }", true,
	},
	{"class A { private int n; }", "class A implements Cloneable { public void f() {} }", false},
	{"class A { public void f(int a) {} }", "class A { public synchronized void f(int b) {} }", false},
	{"interface A {}", "interface A { default void f() {} }", false},
	{"enum A { X }", "enum A { X, Y }", false},
}

// TestJavaAPIDescription checks that exactly the breaking changes remove a line from the description that
// "tools/sdk api" compares.
func TestJavaAPIDescription(t *testing.T) {
	testkit.Slow(t, "runs the Java compiler")
	testbin.Need(t, "java", "javac")
	t.Parallel()
	dir := t.TempDir()
	compile := exec.CommandContext(t.Context(), "javac", "-d", dir)
	for i, c := range javaChanges {
		for side, declaration := range map[string]string{"before": c.before, "after": c.after} {
			file := filepath.Join(t.TempDir(), "A.java")
			must(t, os.WriteFile(file, fmt.Appendf(nil, "package %s.p%d; public %s", side, i, declaration), 0o644))
			compile.Args = append(compile.Args, file)
		}
	}
	compile.Stderr = t.Output()
	must(t, compile.Run())
	describe := exec.CommandContext(t.Context(), "java", "../../sdk/java/tools/src/Api.java", dir)
	describe.Stderr = t.Output()
	output, err := describe.Output()
	must(t, err)

	lines := strings.Split(string(output), "\n")
	for i, c := range javaChanges {
		lost := slices.ContainsFunc(lines, func(line string) bool {
			recorded := strings.HasPrefix(line, fmt.Sprintf("before.p%d.", i))
			return recorded && !slices.Contains(lines, strings.ReplaceAll(line, "before.", "after."))
		})
		if lost != c.breaks {
			t.Errorf("%s becomes %s: a line is lost: got %v, want %v", c.before, c.after, lost, c.breaks)
		}
	}
}
