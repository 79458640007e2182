package document

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// Projection describes how the entities of several topics fill a table.
type Projection struct {
	Sources []*Source
}

// Source applies the entities of one topic. Exactly one of Rules, Aggregate and Lookup is set.
type Source struct {
	// Prefix is the path of the source's fields in the document, such as "projection.source[0].".
	Prefix, Topic string
	// Key has the path of each key column. For an aggregate, it is the key of the parent.
	Key      []Path
	When     []Clause
	OnDelete string

	Rules     []Rule
	Aggregate *Aggregate
	Lookup    *Dictionary
}

// The values of Source.OnDelete.
const (
	DeleteRow   = "delete-row"
	Clear       = "clear"
	RemoveChild = "remove-from-aggregate"
	Ignore      = "ignore"
)

// Path is a JSONPath and its translation to CEL.
type Path struct {
	Text, Expression string
	// Select is Text if the path selects a list of matches. Expression is then the whole data.
	Select string
}

// Clause compares a value in an entity's data with a literal.
type Clause struct {
	// Path is the zero value if the clause tests the discriminator of the entity's type.
	Path Path
	// Equals is a CEL literal.
	Equals string
}

// Rule sets columns if all of its clauses are true.
type Rule struct {
	When []Clause
	Set  []Field
}

// Field is a column that a rule sets, or a member of an aggregate's element or a lookup's entry. Exactly one of From,
// Literal and Join is set.
type Field struct {
	Name string
	From Path
	// Literal is a CEL literal, which may be null.
	Literal string
	Join    Join
}

// Join selects a field of the lookup entry whose key is the value of a sibling field or column.
type Join struct {
	Lookup, On, Select string
}

// IsJoined reports whether the value comes from a lookup.
func (f Field) IsJoined() bool { return f.Join != Join{} }

// Aggregate collects entities in a list in their parent's row.
type Aggregate struct {
	// Table is the helper table that stores the children.
	Table, Column string
	SortKey       Path
	// Numeric is set if the sort keys are compared as numbers.
	Numeric bool
	// Fields is sorted by name.
	Fields []Field
}

// Dictionary is a lookup, which stores the entities of a topic by their keys.
type Dictionary struct {
	// Table is the helper table that stores the entries.
	Table, Name string
	// Fields is sorted by name.
	Fields []Field
}

// Lookup returns the lookup with a name, or nil.
func (p *Projection) Lookup(name string) *Dictionary {
	for _, s := range p.Sources {
		if s.Lookup != nil && s.Lookup.Name == name {
			return s.Lookup
		}
	}
	return nil
}

// JoinedColumns returns the columns that rules fill from lookups, sorted by name.
func (p *Projection) JoinedColumns() (all []Field) {
	for _, s := range p.Sources {
		for _, rule := range s.Rules {
			for _, f := range rule.Set {
				if f.IsJoined() && !slices.Contains(all, f) {
					all = append(all, f)
				}
			}
		}
	}
	slices.SortFunc(all, byName)
	return all
}

func byName(a, b Field) int { return strings.Compare(a.Name, b.Name) }

// FieldIndex returns the index of the field with a name, or -1.
func FieldIndex(fields []Field, name string) int {
	return slices.IndexFunc(fields, func(f Field) bool { return f.Name == name })
}

// UsesDiscriminator reports whether a condition of the source tests the discriminator of its type.
func (s *Source) UsesDiscriminator() bool {
	tests := func(when []Clause) bool { return len(when) > 0 && when[0].Path == Path{} }
	return tests(s.When) || slices.ContainsFunc(s.Rules, func(r Rule) bool { return tests(r.When) })
}

// Names returns the name of the table, followed by those of its helper tables.
func (t *Table) Names() []string {
	names := []string{t.Name}
	if t.Projection == nil {
		return names
	}
	for _, s := range t.Projection.Sources {
		if s.Aggregate != nil {
			names = append(names, s.Aggregate.Table)
		} else if s.Lookup != nil {
			names = append(names, s.Lookup.Table)
		}
	}
	return names
}

// HelperName returns the name that Committed gives to a helper table. It is qualified if the table's name is.
func (t *Table) HelperName(suffix string) string {
	const maxBytes, keptBytes, hashDigits = 50, 40, 9
	schemaEnd := strings.IndexByte(t.Name, '.') + 1
	name := t.Name[schemaEnd:] + "__" + suffix
	if len(name) > maxBytes {
		sum := sha256.Sum256([]byte(name))
		name = strings.ToValidUTF8(name[:keptBytes], "") + "_" + hex.EncodeToString(sum[:])[:hashDigits]
	}
	return t.Name[:schemaEnd] + name
}

// definitions describes the parts of a projection that cannot change without a rebuild, in any order.
func (p *Projection) definitions() (all []string) {
	if p == nil {
		return nil
	}
	describe := func(owner string, fields []Field) {
		for _, f := range fields {
			all = append(all, fmt.Sprintf("%s %q %q %q", owner, f.Name, f.From.Expression+f.From.Select, f.Join))
		}
	}
	for _, s := range p.Sources {
		if a := s.Aggregate; a != nil {
			describe(fmt.Sprintf("aggregate %q %q %q %t", s.Topic, a.Column, a.SortKey.Expression, a.Numeric), a.Fields)
		} else if s.Lookup != nil {
			describe(fmt.Sprintf("lookup %q %q", s.Topic, s.Lookup.Name), s.Lookup.Fields)
		}
	}
	describe("joined column", p.JoinedColumns())
	return all
}
