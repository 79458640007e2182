package main

import (
	"go/build"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
)

// changedTests returns the tests that the working tree has added or edited since it diverged from base.
func changedTests(base string) (targets []target, err error) {
	base, err = mergeBase(base)
	if err != nil {
		return nil, err
	}
	edited, err := output("git", "diff", "-z", "--name-only", "--diff-filter=d", base)
	if err != nil {
		return nil, err
	}
	added, err := output("git", "ls-files", "-z", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	dirs := map[string]bool{}
	dataChanged := map[string]bool{}
	for name := range strings.SplitSeq(edited+added, "\x00") {
		if dir, _, ok := strings.Cut(name, "/testdata/"); ok {
			dirs[dir] = true
			dataChanged[dir] = true
		} else if strings.HasSuffix(name, "_test.go") {
			dirs[path.Dir(name)] = true
		}
	}
	for _, dir := range slices.Sorted(maps.Keys(dirs)) {
		before, err := declarationsAt(base, dir)
		if err != nil {
			return nil, err
		}
		after, err := currentDeclarations(dir)
		if err != nil {
			return nil, err
		}
		if tests := affectedTests(before, after, dataChanged[dir]); len(tests) > 0 {
			targets = append(targets, target{dir, "^(" + strings.Join(tests, "|") + ")$"})
		}
	}
	return targets, nil
}

func mergeBase(base string) (string, error) {
	if base == "" {
		base = "@{upstream}"
		if _, err := output("git", "rev-parse", base); err != nil {
			base = "HEAD"
		}
	}
	commit, err := output("git", "merge-base", base, "HEAD")
	return strings.TrimSpace(commit), err
}

// declarationsAt parses the test files that a directory had in a commit.
func declarationsAt(commit, dir string) (all []declaration, err error) {
	names, err := output("git", "ls-tree", "-z", "--name-only", commit, dir+"/")
	if err != nil {
		return nil, err
	}
	for name := range strings.SplitSeq(names, "\x00") {
		if !strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := output("git", "show", commit+":"+name)
		if err != nil {
			return nil, err
		}
		found, _ := parseDeclarations(name, source) // all of a file that had a syntax error counts as new
		all = append(all, found...)
	}
	return all, nil
}

// currentDeclarations parses the test files of a directory that this platform compiles.
func currentDeclarations(dir string) (all []declaration, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		compiled, _ := build.Default.MatchFile(dir, entry.Name()) // the compiler reports an invalid constraint
		if !compiled || !strings.HasSuffix(name, "_test.go") {
			continue
		}
		source, err := os.ReadFile(name)
		if err != nil {
			return nil, err
		}
		found, err := parseDeclarations(name, string(source))
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}
