//go:build unix

package starter

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// quickJVM has the options that minimize the CPU time of a short run.
const quickJVM = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC"

// installJava returns a project whose SDK is in Maven's local repository. The tests that call it are not parallel with
// each other, because they install the same version.
func installJava(t *testing.T, source string) *project {
	t.Helper()
	testbin.Need(t, "mvn", "javac")
	p := newProject(t, "java", source)
	if pom := p.read("pom.xml"); !strings.Contains(pom, "-SNAPSHOT</gesta.version>") {
		t.Fatalf("pom.xml would look for the SDK on Maven Central:\n%s", pom)
	}
	p.env = append(p.env, "JAVA_TOOL_OPTIONS="+quickJVM+" "+os.Getenv("JAVA_TOOL_OPTIONS"))
	p.installFromClone("mvn test")
	return p
}

// copyJavaSources returns a partial clone, so that Maven's output stays out of the checkout.
func copyJavaSources(t *testing.T) string {
	t.Helper()
	clone := filepath.Join(t.TempDir(), "my gesta")
	for _, dir := range []string{"api/gesta", "cmd/gesta", "sdk/java"} { // init recognizes a clone by cmd/gesta
		if err := os.CopyFS(filepath.Join(clone, dir), os.DirFS(filepath.Join(root, dir))); err != nil {
			t.Fatal(err)
		}
	}
	return clone
}

func TestJavaLinters(t *testing.T) {
	t.Parallel()
	testbin.Need(t, "mvn", "javac")
	newProject(t, "java", root).run("mvn -B spotless:check", "JAVA_TOOL_OPTIONS="+quickJVM+" "+os.Getenv("JAVA_TOOL_OPTIONS"))
}

func TestJava(t *testing.T) {
	testkit.Long(t, "CI runs the Python template")
	t.Parallel()
	p := installJava(t, copyJavaSources(t))
	out := p.run("mvn -B test")
	if !strings.Contains(out, "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0") {
		t.Errorf("want two passing tests:\n%s", out)
	}
	checkNoJVMWarning(t, out)

	app := p.startDev("SERVER_PORT")
	app.checkRoutes()
	app.interrupt()
	checkNoJVMWarning(t, app.output())
}

// jvmWarning matches the warnings of the JVM, but not those of Maven, which start with "[WARNING]".
var jvmWarning = regexp.MustCompile(`WARNING: .*|VM warning: .*`)

func checkNoJVMWarning(t *testing.T, output string) {
	t.Helper()
	if warnings := jvmWarning.FindAllString(output, -1); warnings != nil {
		t.Errorf("want no warning from the JVM, got:\n%s", strings.Join(warnings, "\n"))
	}
}

func TestJavaDeploymentFromGitURL(t *testing.T) {
	testkit.Long(t, "clones the repository, and runs Maven five times")
	p := installJava(t, "file://"+root)
	p.checkDeployment("java", "mvn spring-boot:run", "SERVER_PORT", func() {
		p.edit("src/main/java/boxoffice/Ticket.java", " sold)", " issued)")
		p.edit("src/main/java/boxoffice/Ticket.java", "stateVersion(1)", "stateVersion(2)")
		p.edit("src/main/resources/resources.yaml", " sold]", " issued]")
	})
}
