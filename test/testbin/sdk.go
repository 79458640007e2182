package testbin

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/lockedfile"
)

// sdkTools lists the programs that are needed to build and run each SDK.
var sdkTools = map[string][]string{"python": {"python3"}, "typescript": {"node", "npm"}, "java": {"mvn", "javac"}}

// InstallSDK builds an SDK, "python", "typescript" or "java", and installs it into the project dir, as a user
// would. Python's interpreter is then dir/.venv/bin/python, and TypeScript's compiler dir/node_modules/.bin/tsc.
// Java's jars are in dir/lib and in Maven's local repository.
func InstallSDK(t testing.TB, language, dir string) {
	t.Helper()
	Need(t, sdkTools[language]...)
	root, err := moduleRoot()
	if err == nil {
		err = os.MkdirAll(filepath.Join(root, "bin", "test"), 0o755)
	}
	if err != nil {
		t.Fatal(err)
	}
	// Test processes share the SDK's tools and build directory.
	unlock, err := lockedfile.MutexAt(filepath.Join(root, "bin", "test", language+".lock")).Lock()
	if err != nil {
		t.Fatal(err)
	}
	defer unlock()
	if out, err := exec.Command(filepath.Join(root, "tools", "sdk"), "project", language, dir).CombinedOutput(); err != nil {
		t.Fatalf("cannot install the %s SDK: %v\n%s", language, err, out)
	}
}

// Need skips the test if a program is not installed. In CI, it fails the test instead.
func Need(t testing.TB, programs ...string) {
	t.Helper()
	for _, program := range programs {
		switch _, err := exec.LookPath(program); {
		case err == nil:
		case os.Getenv("CI") == "":
			t.Skipf("missing program %s; run tools/servers", program)
		default:
			t.Fatalf("missing program %s; run tools/servers", program)
		}
	}
}
