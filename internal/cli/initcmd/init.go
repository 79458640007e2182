package initcmd

import (
	"cmp"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// InitCmd is "gesta init".
type InitCmd struct {
	Language string `arg:"" name:"language" help:"The project's language: python, typescript, java or go."`
	Dir      string `arg:"" name:"dir" optional:"" default:"." help:"The project's directory, which must be new or empty. Default: the current directory."`
	From     string `name:"from" placeholder:"SOURCE" help:"Where the project gets the SDK: a directory of packages, a clone of Gesta, or a git URL with an optional #REVISION. Default: the source from which this binary was built."`
}

// Help returns the detailed help for gesta init.
func (InitCmd) Help() string {
	return `Writes a small ticket service: an entity, a view, a unique value, two HTTP routes, a consumer and two tests.
It then prints the commands that install, test and run the project. It overwrites nothing and runs nothing.

A directory counts as empty if it contains only .git, a virtual environment (.venv or venv), node_modules, or the
settings of an editor. A binary from "make release" or "go install" has no default source, and needs --from. Java and
Go need a clone or a git URL.

Examples:

    gesta init python shop
    gesta init typescript shop --from ~/gesta/dist/local`
}

// A setup adapts a language's template to the source of the SDK.
type setup struct {
	replacements []string // pairs of a template's text and its replacement, as for strings.NewReplacer
	commands     []string // install, test and run the project, from its directory
}

// languages maps the name of each template to the function that sets it up.
var languages = map[string]func(source) (setup, error){
	"python":     setUpPython,
	"typescript": setUpTypeScript,
	"java":       setUpJava,
	"go":         setUpGo,
}

// Run writes the project.
func (c *InitCmd) Run(a *command.App) error {
	setUp, known := languages[c.Language]
	if !known {
		err := errs.New(errs.Invalid, "there is no template for the language %q", c.Language)
		return command.WithHint(err, "choose python, typescript, java or go, as in: gesta init python shop")
	}
	if err := checkEmpty(c.Dir, c.Language); err != nil {
		return err
	}
	from, err := parseSource(cmp.Or(c.From, a.SDKSource))
	if err != nil {
		return askForSource(err)
	}
	project, err := setUp(from)
	if err != nil {
		return askForSource(err)
	}
	if err := writeProject(c.Dir, c.Language, strings.NewReplacer(project.replacements...)); err != nil {
		return err
	}

	a.Note("Created a project in %s. Its README.md explains how to change it. Next:", c.Dir)
	a.Note("")
	if filepath.Clean(c.Dir) != "." {
		a.Note("  cd %s", shellWord(c.Dir))
	}
	for _, line := range project.commands {
		a.Note("  %s", line)
	}
	return nil
}

// askForSource adds the remedy to an error about the source of the SDK.
func askForSource(err error) error {
	return command.WithHint(err, "set --from to a clone of Gesta or to its git URL; for Python and TypeScript,",
		`a directory of packages works too, such as dist/local after "make packages"`)
}

// pathCommands returns the command that puts this binary in PATH, unless a gesta is there. It is for the projects that
// do not install the server themselves.
func pathCommands() []string {
	if _, err := exec.LookPath("gesta"); err == nil {
		return nil
	}
	binary, err := os.Executable()
	if err != nil {
		return nil // the project's README states the requirement
	}
	if runtime.GOOS == "windows" {
		return []string{`set "PATH=` + filepath.Dir(binary) + `;%PATH%"`}
	}
	return []string{"export PATH=" + shellWord(filepath.Dir(binary)) + `:"$PATH"`}
}

// shellWord quotes an argument of a suggested command, if necessary. cmd.exe does not understand single quotes.
func shellWord(s string) string {
	word := usertext.ShellWord(s)
	if runtime.GOOS == "windows" && word != s {
		return `"` + s + `"`
	}
	return word
}
