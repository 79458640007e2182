package cdc

import (
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// CoverageOf returns the part of a table's coverage that the source's definition determines.
func (d *Database) CoverageOf(s *resource.Source, rel *Relation, hasKey bool) source.TableCoverage {
	t := source.TableCoverage{SkipsRows: s.From == resource.FromEnd, ContinuesImport: len(s.Committed) > 0}
	rows := coverage.Rows{Topic: TopicOf(s, rel), KeyPrefix: d.KeyPrefix(s, rel)}
	if rows.KeyPrefix == "" {
		t.Topic = rows.Topic
	}
	if hasKey {
		t.Rows = rows
	}
	return t
}
