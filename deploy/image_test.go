package deploy

import (
	"debug/elf"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/moby/buildkit/frontend/dockerfile/instructions"
	"github.com/moby/buildkit/frontend/dockerfile/parser"
	"github.com/moby/patternmatcher"
	"github.com/moby/patternmatcher/ignorefile"
)

const dockerfile = "docker/Dockerfile"

// stages returns the build stage and the final stage, the latter merged with its base stage.
func stages(t *testing.T) (build, image instructions.Stage) {
	t.Helper()
	all := allStages(t)
	return all[0], mergeStages(all[1], all[len(all)-1])
}

// mergeStages returns stage merged with its base stage.
func mergeStages(base, stage instructions.Stage) instructions.Stage {
	stage.BaseName, stage.Commands = base.BaseName, append(slices.Clone(base.Commands), stage.Commands...)
	return stage
}

func allStages(t *testing.T) []instructions.Stage {
	t.Helper()
	file, err := os.Open(dockerfile)
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	parsed, err := parser.Parse(file)
	if err != nil {
		t.Fatal(err)
	}
	for _, w := range parsed.Warnings {
		t.Errorf("%s: %s", dockerfile, w.Short)
	}
	all, _, err := instructions.Parse(parsed.AST, nil)
	if err != nil || len(all) < 3 {
		t.Fatalf("%d stages, %v", len(all), err)
	}
	for _, s := range all[2:] {
		if s.BaseName != all[1].Name {
			t.Errorf("stage %q has unexpected base %q", s.Name, s.BaseName)
		}
	}
	return all
}

// onlyInstruction returns the stage's single instruction of type T.
func onlyInstruction[T instructions.Command](t *testing.T, s instructions.Stage) T {
	t.Helper()
	var found []T
	for _, c := range s.Commands {
		if one, ok := c.(T); ok {
			found = append(found, one)
		}
	}
	if len(found) != 1 {
		t.Fatalf("got %d instructions of type %T, want 1", len(found), *new(T))
	}
	return found[0]
}

// TestImage checks that the image contains only the binary, runs as a non-root user, and has a writable data directory.
func TestImage(t *testing.T) {
	build, image := stages(t)
	if image.BaseName != "scratch" || !regexp.MustCompile(`^golang:[0-9.]+$`).MatchString(build.BaseName) {
		t.Errorf("build stage uses %s and final stage %s; want golang and scratch", build.BaseName, image.BaseName)
	}
	if user := onlyInstruction[*instructions.UserCommand](t, image).User; !regexp.MustCompile(`^[1-9][0-9]+:[1-9][0-9]+$`).MatchString(user) {
		t.Errorf("runs as %q; want a numeric non-root user and group", user)
	}
	if v := onlyInstruction[*instructions.VolumeCommand](t, image).Volumes; !slices.Equal(v, []string{"/data", "/tmp"}) {
		t.Errorf("the volumes are %v", v)
	}
	entry, start := onlyInstruction[*instructions.EntrypointCommand](t, image), onlyInstruction[*instructions.CmdCommand](t, image)
	if !slices.Equal(entry.CmdLine, []string{"/gesta"}) || entry.PrependShell || !slices.Equal(start.CmdLine, []string{"serve"}) || start.PrependShell {
		t.Errorf("runs %v %v", entry.CmdLine, start.CmdLine)
	}
	if health := onlyInstruction[*instructions.HealthCheckCommand](t, image).Health; !slices.Equal(health.Test[:3], []string{"CMD", "/gesta", "status"}) {
		t.Errorf("unexpected health check %v", health.Test)
	}
	if env := stageEnv(image); env["GESTA_DATA"] != "/data" || env["GESTA_INSECURE"] != "" {
		t.Errorf("the environment is %v", env)
	}
}

// stageEnv returns the environment variables that a stage sets.
func stageEnv(s instructions.Stage) map[string]string {
	env := map[string]string{}
	for _, c := range s.Commands {
		if one, ok := c.(*instructions.EnvCommand); ok {
			for _, e := range one.Env {
				env[e.Key] = e.Value
			}
		}
	}
	return env
}

// TestCompatibilityImages checks that the compatibility images differ from the main image only in their command,
// and expose only the original product's ports. The Chief of State image takes its log format from LOG_STYLE.
func TestCompatibilityImages(t *testing.T) {
	all := allStages(t)
	dataDirs := map[string]string{"chief-of-state": "/data", "goethe": "/var/lib/goethe/data", "bkes": "/data", "committed": "/data"}
	if len(all) != 3+len(dataDirs) || all[len(all)-1].Name != "" {
		t.Errorf("there are %d stages, and the last one is %q", len(all), all[len(all)-1].Name)
	}
	for _, s := range all[2 : len(all)-1] {
		image := mergeStages(all[1], s)
		entry := onlyInstruction[*instructions.EntrypointCommand](t, image)
		if !slices.Equal(entry.CmdLine, []string{"/gesta", "as", s.Name}) || entry.PrependShell {
			t.Errorf("%s runs %v", s.Name, entry.CmdLine)
		}
		env := stageEnv(image)
		if env["GESTA_DATA"] != dataDirs[s.Name] || env["GESTA_LOG_FORMAT"] != "" || env["GESTA_GRPC"] != "127.0.0.1:7070" || env["GESTA_HTTP"] != "127.0.0.1:7080" {
			t.Errorf("the environment of %s is %v", s.Name, env)
		}
	}
}

// TestSameUserAndPorts checks that the chart, the Compose file and the image agree on the user and the ports.
func TestSameUserAndPorts(t *testing.T) {
	_, image := stages(t)
	all, _ := renderObjects(t, loadValues(t, "insecure"))
	set, container := node(t, all)
	if user, _, _ := strings.Cut(onlyInstruction[*instructions.UserCommand](t, image).User, ":"); user != number(*set.Spec.Template.Spec.SecurityContext.RunAsUser) {
		t.Errorf("the image runs as %s, the chart as %d", user, *set.Spec.Template.Spec.SecurityContext.RunAsUser)
	}
	var ports []string
	for _, p := range container.Ports {
		ports = append(ports, number(int64(p.ContainerPort)))
	}
	if exposed := onlyInstruction[*instructions.ExposeCommand](t, image).Ports; !slices.Equal(exposed, ports) {
		t.Errorf("the image exposes %v, the chart %v", exposed, ports)
	}
}

// maxBinaryBytes must be less than the size of a binary that keeps its unused methods, which add at least 9 MiB.
const maxBinaryBytes = 85 << 20

// TestBuildCommand checks that the Dockerfile's build command produces a static binary within the size limit.
func TestBuildCommand(t *testing.T) {
	build, _ := stages(t)
	var command string
	for _, c := range build.Commands {
		if run, ok := c.(*instructions.RunCommand); ok && strings.Contains(run.CmdLine[0], "go build") {
			command = run.CmdLine[0]
		}
	}
	out := filepath.Join(t.TempDir(), "gesta")
	edits := strings.NewReplacer("/out/gesta", out, `-ldflags "`, `-ldflags "-dumpdep `)
	sh := exec.Command("sh", "-c", edits.Replace(command))
	sh.Dir, sh.Env = "..", append(os.Environ(), "VERSION=v9.8.7", "TARGETOS=linux", "TARGETARCH="+runtime.GOARCH)
	sh.Env = append(sh.Env, "GOFLAGS="+strings.ReplaceAll(os.Getenv("GOFLAGS"), "grpcnotrace", "")) // the command must set the tag
	text, err := sh.CombinedOutput()
	if err != nil || !strings.Contains(string(text), " -> main.main") {
		t.Fatalf("%q: want a binary and the linker's dependencies, got %v\n%.4000s", command, err, text)
	}
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, "<ReflectMethod>") {
			t.Fatalf("a lookup of methods by name disables the linker's removal of unused methods: %s", line)
		}
	}
	if info, err := os.Stat(out); err == nil && info.Size() > maxBinaryBytes {
		t.Errorf("the binary has %d bytes, want at most %d", info.Size(), maxBinaryBytes)
	}
	binary, err := elf.Open(out)
	if err != nil {
		t.Fatal(err)
	}
	defer binary.Close()
	for _, p := range binary.Progs {
		if p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC {
			t.Errorf("the binary is not static: it has %s", p.Type)
		}
	}
	if runtime.GOOS != "linux" {
		return
	}
	if text, err := exec.Command(out, "version").Output(); err != nil || !strings.Contains(string(text), "v9.8.7") {
		t.Errorf("gesta version: %s, %v", text, err)
	}
}

// TestContext checks that the build context contains the binary's sources and nothing else.
func TestContext(t *testing.T) {
	file, err := os.Open(dockerfile + ".dockerignore")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	patterns, err := ignorefile.ReadAll(file)
	if err != nil {
		t.Fatal(err)
	}
	ignored, err := patternmatcher.New(patterns)
	if err != nil {
		t.Fatal(err)
	}
	list := exec.Command("go", "list", "-deps", "-f", `{{if not .Standard}}{{$d := .Dir}}{{range .GoFiles}}{{$d}}/{{.}}
{{end}}{{range .EmbedFiles}}{{$d}}/{{.}}
{{end}}{{end}}`, "./cmd/gesta")
	list.Dir = ".."
	text, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}
	root, err := filepath.Abs("..")
	if err != nil {
		t.Fatal(err)
	}
	sent := 0
	for name := range strings.Lines(string(text)) {
		name, inside := strings.CutPrefix(strings.TrimSpace(name), root+"/")
		if !inside {
			continue
		}
		if sent++; excluded(t, ignored, name) {
			t.Errorf("%s is needed by the build, but excluded from the context", name)
		}
	}
	if sent < 100 {
		t.Errorf("found only %d source files for the binary", sent)
	}
	for _, name := range []string{"docs/README.md", ".git/HEAD", "bin/gesta", "gesta-data/node.yaml", "internal/cli/run_test.go", "deploy/go.mod"} {
		if !excluded(t, ignored, name) {
			t.Errorf("%s should be excluded from the build context", name)
		}
	}
}

func excluded(t *testing.T, m *patternmatcher.PatternMatcher, name string) bool {
	t.Helper()
	out, err := m.MatchesOrParentMatches(name)
	if err != nil {
		t.Fatal(err)
	}
	return out
}
