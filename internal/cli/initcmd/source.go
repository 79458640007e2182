package initcmd

import (
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A source is where a project gets the SDK. At least one of packages, clone and gitURL is set.
type source struct {
	packages string // the absolute path of a directory of built packages
	clone    string // the absolute path of a clone; with packages, the clone that contains them, if there is one
	gitURL   string // with a scheme, but without "git+" or a revision
	revision string // a branch, tag or commit of gitURL; empty for the default branch
}

// parseSource interprets --from, or the source that the build has recorded.
func parseSource(from string) (source, error) {
	switch {
	case from == "":
		return source{}, errs.New(errs.Invalid, "this binary does not record where to get the SDK")
	case strings.Contains(from, "://"):
		return parseGitURL(from)
	case scpLike.MatchString(from):
		return parseGitURL(scpLike.ReplaceAllString(from, "ssh://$1/"))
	}
	dir, err := filepath.Abs(from)
	if err != nil {
		return source{}, err
	}
	if isClone(dir) {
		return source{clone: dir}, nil
	}
	if _, err := os.ReadDir(dir); err != nil {
		return source{}, errs.New(errs.Invalid, "cannot read the source of the SDK: %v", err)
	}
	return source{packages: dir, clone: enclosingClone(dir)}, nil
}

// scpLike matches the start of git's short form for SSH, git@example.com:team/gesta.git, which pip does not accept.
var scpLike = regexp.MustCompile(`^([\w.-]+@[\w.-]+):/?`)

var gitSchemes = []string{"https", "http", "ssh", "git", "file"}

// parseGitURL accepts a revision in npm's form, URL#REVISION, and in pip's, URL@REVISION.
func parseGitURL(from string) (source, error) {
	u, err := url.Parse(strings.TrimPrefix(from, "git+"))
	if err != nil || !slices.Contains(gitSchemes, u.Scheme) || u.Path == "" {
		return source{}, errs.New(errs.Invalid, "%s is not a git URL such as https://HOST/PATH#REVISION", from)
	}
	revision := u.Fragment
	if at := strings.LastIndexByte(u.Path, '@'); at >= 0 && revision == "" {
		u.Path, revision = u.Path[:at], u.Path[at+1:]
	}
	u.Fragment = ""
	if u.Scheme == "https" || u.Scheme == "http" {
		u.User = nil // a token must not end up in the project's files
	}
	return source{gitURL: u.String(), revision: revision}, nil
}

func isClone(dir string) bool {
	_, err := os.Stat(filepath.Join(dir, "cmd", "gesta", "main.go"))
	return err == nil
}

// enclosingClone returns the clone that contains dir, or "". A binary from dist/local can thus start a project in
// Java or Go, which have no packages there.
func enclosingClone(dir string) string {
	for parent := filepath.Dir(dir); parent != dir; dir, parent = parent, filepath.Dir(parent) {
		if isClone(parent) {
			return parent
		}
	}
	return ""
}

// findPackage returns the path of the only file in the directory of packages whose whole name matches a regular
// expression. what describes the package in errors.
func (s source) findPackage(what, pattern string) (string, error) {
	entries, err := os.ReadDir(s.packages)
	if err != nil {
		return "", err
	}
	wanted := regexp.MustCompile("^" + pattern + "$")
	var found []string
	for _, entry := range entries {
		if wanted.MatchString(entry.Name()) {
			found = append(found, entry.Name())
		}
	}
	switch len(found) {
	case 0:
		return "", s.missingPackage(what)
	case 1:
		return filepath.Join(s.packages, found[0]), nil
	}
	return "", errs.New(errs.Invalid, "%s contains several versions of %s: %s; keep only one", s.packages, what, strings.Join(found, ", "))
}

func (s source) missingPackage(what string) error {
	return errs.New(errs.Invalid, "%s is not a clone of Gesta, and does not contain %s", s.packages, what)
}

// projectClone is where a project keeps its own clone of a git URL.
const projectClone = ".gesta"

// localClone returns the path of a clone, for a language whose tools cannot install from a git URL. If the source is
// such a URL, the path is relative to the project, and the commands create the clone.
func (s source) localClone(language string) (dir string, commands []string, err error) {
	switch {
	case s.clone != "":
		return s.clone, nil, nil
	case s.gitURL == "":
		return "", nil, errs.New(errs.Invalid, "the SDK for %s needs a clone of Gesta, and %s is not one", language, s.packages)
	}
	commands = []string{"git clone " + shellWord(s.gitURL) + " " + projectClone}
	if s.revision != "" {
		commands = append(commands, "git -C "+projectClone+" checkout "+shellWord(s.revision))
	}
	return "./" + projectClone, commands, nil
}
