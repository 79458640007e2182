package main

import (
	"os"
	"regexp"
	"slices"
	"testing"
)

func TestTiers(t *testing.T) {
	t.Chdir("../..")
	all, err := listPackages(slowestFirst...)
	if err != nil {
		t.Fatal(err)
	}
	makefile, err := os.ReadFile("Makefile")
	if err != nil {
		t.Fatal(err)
	}
	var inMakefile []tier
	for _, match := range regexp.MustCompile(`(?m)^[^#\n].*tier:([a-z-]+)`).FindAllSubmatch(makefile, -1) {
		inMakefile = append(inMakefile, tier(match[1]))
	}

	for i, r := range table {
		if !slices.ContainsFunc(all, func(p testPackage) bool { return rowIndex(p.path) == i }) {
			t.Errorf("the row %s applies to no package: remove it, or move it above the row that hides it", r.pattern)
		}
		if !slices.Contains(inMakefile, r.full) {
			t.Errorf("no make target runs all tests of %s", r.pattern)
		}
	}
	for _, pattern := range slices.Concat(slowestFirst, corePackages) {
		if !slices.ContainsFunc(all, func(p testPackage) bool { return matches(pattern, p.path) }) {
			t.Errorf("%s matches no package: remove it from tiers.go", pattern)
		}
	}
	for path, want := range map[string][]tier{
		"./api/position":   {core, quick, quickOnly},
		"./internal/shard": {core, integration, quick, race, raceAll},
		"./internal/view":  {integration, quick, raceViews},
		"./test/queries":   {integration, quick, raceViews},
		"./test/doctest":   {integration},
		"./test/sim":       {quick, quickOnly, simulations},
		"./test/sim/whole": {simulations},
		"./test/system":    {system},
		"./test/chaos":     {chaos},
	} {
		var got []tier
		for _, tier := range slices.Sorted(slices.Values(inMakefile)) {
			if slices.Contains(tier.filter(all), path) {
				got = append(got, tier)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s runs in %v, want %v", path, got, want)
		}
	}
}
