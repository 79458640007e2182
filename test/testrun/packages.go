package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// expandTiers replaces each argument of the form tier:NAME with the packages of that tier.
func expandTiers(args []string) ([]string, error) {
	var expanded []string
	for _, arg := range args {
		name, isTier := strings.CutPrefix(arg, "tier:")
		if !isTier {
			expanded = append(expanded, arg)
			continue
		}
		all, err := listPackages(slowestFirst...)
		if err != nil {
			return nil, err
		}
		selected := tier(name).filter(all)
		if len(selected) == 0 {
			return nil, fmt.Errorf("tier %q has no packages; see test/testrun/tiers.go", name)
		}
		expanded = append(expanded, selected...)
	}
	return expanded, nil
}

// testPackage is a package of the module.
type testPackage struct {
	path      string // such as ./client
	hasTests  bool
	shortened bool // its tests, or a package that they depend on, call testing.Short
}

// filter returns the paths of the tier's packages, in the order in which they start.
func (t tier) filter(all []testPackage) (paths []string) {
	for _, p := range all {
		if t.includes(p) {
			paths = append(paths, p.path)
		}
	}
	if t == race {
		slices.SortStableFunc(paths, func(a, b string) int { return rowIndex(a) - rowIndex(b) })
	}
	return paths
}

func (t tier) includes(p testPackage) bool {
	r := table[rowIndex(p.path)]
	switch t {
	case quick:
		return r.short == t
	case quickOnly:
		return quick.includes(p) && !integration.includes(p)
	case core:
		isCore := slices.ContainsFunc(corePackages, func(pattern string) bool { return matches(pattern, p.path) })
		return r.short == quick && isCore
	case integration:
		coveredByQuick := r.short == quick && !p.shortened
		return r.full == t && p.hasTests && !coveredByQuick
	case race, raceViews:
		return r.race == t
	case raceAll:
		return r.race == race || r.race == raceAll
	}
	return r.full == t
}

// rowIndex returns the index of the row that applies to a package.
func rowIndex(path string) int {
	return slices.IndexFunc(table, func(r row) bool { return matches(r.pattern, path) })
}

func matches(pattern, path string) bool {
	dir, recursive := strings.CutSuffix(pattern, "/...")
	return path == dir || recursive && strings.HasPrefix(path, dir+"/")
}

// listing is the output of "go list" for one package.
type listing struct {
	Dir, ImportPath                    string
	Module                             struct{ Path string }
	GoFiles, TestGoFiles, XTestGoFiles []string
	Deps, TestImports, XTestImports    []string
}

func goList(patterns []string) ([]listing, error) {
	const fields = "Dir,ImportPath,Module,GoFiles,TestGoFiles,XTestGoFiles,Deps,TestImports,XTestImports"
	cmd := exec.Command("go", append([]string{"list", "-json=" + fields}, patterns...)...)
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, err
	}
	var all []listing
	for d := json.NewDecoder(bytes.NewReader(out)); d.More(); {
		var l listing
		if err := d.Decode(&l); err != nil {
			return nil, err
		}
		all = append(all, l)
	}
	return all, nil
}

// listPackages returns the module's packages in the order of the patterns, which must cover all of them.
func listPackages(patterns ...string) ([]testPackage, error) {
	listings, err := goList(patterns)
	if err != nil {
		return nil, fmt.Errorf("go list: %w", err)
	}
	callers := map[string]bool{}
	deps := map[string][]string{}
	for _, l := range listings {
		deps[l.ImportPath] = l.Deps
		callers[l.ImportPath], err = callsShort(l.Dir, l.GoFiles)
		if err != nil {
			return nil, err
		}
	}
	reachesCaller := func(path string) bool {
		return callers[path] || slices.ContainsFunc(deps[path], func(dep string) bool { return callers[dep] })
	}
	var all []testPackage
	for _, l := range listings {
		tests := slices.Concat(l.TestGoFiles, l.XTestGoFiles)
		isCaller, err := callsShort(l.Dir, tests)
		if err != nil {
			return nil, err
		}
		linked := slices.Concat([]string{l.ImportPath}, l.TestImports, l.XTestImports)
		all = append(all, testPackage{
			path:      "." + strings.TrimPrefix(l.ImportPath, l.Module.Path),
			hasTests:  len(tests) > 0,
			shortened: isCaller || slices.ContainsFunc(linked, reachesCaller),
		})
	}
	return all, nil
}

var shortCall = regexp.MustCompile(`testing\.Short\(\)`)

// callsShort reports whether one of the files calls testing.Short.
func callsShort(dir string, files []string) (bool, error) {
	for _, name := range files {
		text, err := os.ReadFile(filepath.Join(dir, name))
		if err != nil {
			return false, err
		}
		if shortCall.Match(text) {
			return true, nil
		}
	}
	return false, nil
}
