//go:build unix

package sdk

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/test/testbin"
	"github.com/gesta-db/gesta/test/testkit"
)

// quickJVM lists the options that minimize the CPU time of a short run.
var quickJVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}

func javaProgram(classPath, class string) []string {
	return slices.Concat([]string{"java"}, quickJVM, []string{"-cp", classPath, class})
}

func installJava(t *testing.T, dir string) []sdk {
	testbin.InstallSDK(t, "java", dir)
	return []sdk{{
		name:    "java",
		dir:     dir,
		driver:  javaProgram("lib/*", "conformance.Driver"),
		handler: javaProgram("lib/*", "conformance.Handler"),
	}}
}

// testJava builds projects outside the checkout with the installed SDK, and exchanges values with the other SDKs.
func testJava(t *testing.T, java sdk, all []sdk) {
	t.Run("tutorial", testJavaTutorial)
	t.Run("example", func(t *testing.T) { run(t, copyProject(t, "examples/java").maven(t, "test")) })
	t.Run("kotlin", testKotlin)
	for _, other := range all {
		if file := valuePrograms[other.name]; file != "" {
			t.Run("values with "+other.name, func(t *testing.T) { testJavaValues(t, java, other, file) })
		}
	}
}

// maven returns a command that runs Maven in the project, with gesta in PATH.
func (s sdk) maven(t *testing.T, args ...string) *exec.Cmd {
	options := strings.Join(quickJVM, " ")
	cmd := s.command(append([]string{"mvn", "-q", "-B", "-DargLine=" + options}, args...)...)
	path := filepath.Dir(testbin.Gesta(t)) + ":" + os.Getenv("PATH")
	return withEnv(cmd, "MAVEN_OPTS="+options+" "+os.Getenv("MAVEN_OPTS"), "PATH="+path)
}

func copyProject(t *testing.T, source string) sdk {
	project := sdk{dir: t.TempDir()}
	if err := os.CopyFS(project.dir, os.DirFS(filepath.Join(root, source))); err != nil {
		t.Fatal(err)
	}
	return project
}

// testJavaTutorial saves the files of the tutorial, runs its tests and its program, and compares the output.
func testJavaTutorial(t *testing.T) {
	page, err := os.ReadFile(root + "/docs/getting-started/java.md")
	if err != nil {
		t.Fatal(err)
	}
	project := sdk{dir: t.TempDir()}
	for _, file := range regexp.MustCompile("(?s)<!-- file: (\\S+) -->\n```\\w+\n(.*?)```").FindAllSubmatch(page, -1) {
		path := filepath.Join(project.dir, string(file[1]))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, file[2], 0o644); err != nil {
			t.Fatal(err)
		}
	}
	addr, _ := startServer(t)
	want := regexp.MustCompile("(?s)```text\n(.*?)```").FindSubmatch(page)[1]
	expectOutput(t, withEnv(project.maven(t, "test", "spring-boot:run"), "GESTA_ADDR="+addr), string(want))
	if _, err := os.Stat(project.dir + "/target/surefire-reports/tickets.TicketTest.txt"); err != nil {
		t.Errorf("the tutorial's tests did not run: %v", err)
	}
}

func testKotlin(t *testing.T) {
	testkit.Long(t, "downloads and runs the Kotlin compiler")
	project := copyProject(t, "test/sdk/testdata/kotlin")
	run(t, project.maven(t, "compile"))
	addr, _ := startServer(t)
	program := project.command(javaProgram("target/classes:target/dependency/*", "MainKt")...)
	want := "Cart(items=[Added(name=tea, price=2.50, note=null)])\ndata.price\nCart(items=[])\n"
	expectOutput(t, withEnv(program, "GESTA_ADDR="+addr), want)
}

var valuePrograms = map[string]string{"python": "values.py.txt", "typescript": "values.mjs.txt"}

// testJavaValues has another SDK write values, Java decode and encode them, and the other SDK compare the result.
func testJavaValues(t *testing.T, java, other sdk, file string) {
	addr, _ := startServer(t)
	program := copyFiles(t, other.dir, "test/sdk/testdata/"+file)[0]
	run(t, withEnv(other.command(other.driver[0], program, "write"), "GESTA_ADDR="+addr))
	run(t, withEnv(java.command(javaProgram("lib/*", "conformance.Values")...), "GESTA_ADDR="+addr))
	run(t, withEnv(other.command(other.driver[0], program, "compare"), "GESTA_ADDR="+addr))
}

func expectOutput(t *testing.T, cmd *exec.Cmd, want string) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil || !strings.Contains(string(out), want) {
		t.Errorf("%v: %v; want output with:\n%s\ngot:\n%s", cmd.Args, err, want, out)
	}
}
