//go:build unix

package sdk

import (
	"os"
	"os/exec"
	"path/filepath"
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
		name:     "java",
		dir:      dir,
		driver:   javaProgram("lib/*", "conformance.Driver"),
		handler:  javaProgram("lib/*", "conformance.Handler"),
		consumer: javaProgram("lib/*", root+"/test/sdk/testdata/Consumer.java"),
	}}
}

// testJava builds projects outside the checkout with the installed SDK, and exchanges values with the other SDKs.
func testJava(t *testing.T, java sdk, all []sdk) {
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
