package exprcheck

import (
	"cmp"
	"fmt"
	"slices"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/evolution"
)

// The types of findings, which docs/reference/expressions.md describes.
const (
	UnknownField         = "unknown_field"
	UnknownEvent         = "unknown_event"
	UnknownValue         = "unknown_value"
	VersionNotCovered    = "version_not_covered"
	StateVersionReplaced = "state_version_replaced"
	OperandType          = "operand_type"
	ColumnType           = "column_type"
	ResultType           = "result_type"
	FieldRetyped         = "field_retyped"
	UntypedColumn        = "untyped_column"
	ComparedAsText       = "compared_as_text"
	Unchecked            = evolution.FindingUnchecked
	Ignored              = evolution.FindingIgnored
)

// maxFindings limits the findings of one resource and topic, which appear in notes, logs and statuses.
const maxFindings = 20

// Finding is a conflict between a resource and the types that it reads. It contains no event data.
type Finding struct {
	Type string
	// Kind and Name identify the resource, and Field the expression.
	Kind, Name, Field string
	// Topic is the topic of the conflicting type.
	Topic string
	// Cause continues a sentence that starts with Field.
	Cause, Remedy string
	// Fails is set if the finding fails a started build. Otherwise, the resource may be correct.
	Fails bool
	// IsLoss is set if a constraint or an ownership loses, in the candidate, a field that it finds in a running build.
	// That fails the rehearsal of any program.
	IsLoss bool
	// IsAmbiguous is set if the types do not show whether an expression needs a field that it does not read.
	IsAmbiguous bool

	// misusesText is set if a string that holds a number or a time is treated as text.
	misusesText bool
}

// Subject names the resource and describes the conflict.
func (f Finding) Subject() string {
	return fmt.Sprintf("%s %s: %s %s", f.Kind, resource.PlainViewName(f.Name), f.Field, f.Cause)
}

// Note describes the conflict and its remedy, without naming the resource.
func (f Finding) Note() string { return f.Field + " " + f.Cause + "; " + f.Remedy }

// String returns the subject and the remedy.
func (f Finding) String() string { return f.Subject() + "; " + f.Remedy }

// Message returns the finding's protocol message.
func (f Finding) Message() *gestav1.BuildFinding {
	return &gestav1.BuildFinding{Type: f.Type, Kind: f.Topic, Subject: f.Subject(), Remedy: f.Remedy, Fails: f.Fails}
}

// IsNotice reports whether a started build logs the finding although it does not fail.
func (f Finding) IsNotice() bool { return f.IsAmbiguous || f.Type == ComparedAsText }

func (f Finding) severity() int {
	switch {
	case f.IsLoss:
		return 2
	case f.Fails:
		return 1
	}
	return 0
}

// Check returns the findings of a resource, the most severe first.
func (c *Catalog) Check(d *resource.Declaration) []Finding {
	for name := range c.sources {
		if Reads(d, name) {
			return c.analyze(d).check()
		}
	}
	return nil
}

// check applies all rules.
func (a *analysis) check() []Finding {
	for _, s := range a.sites {
		a.checkPaths(s)
		a.checkVersions(s)
		a.checkRenames(s)
		a.checkEnums(s)
		a.checkOperands(s)
		a.checkResults(s)
		a.checkComputedEvents(s)
	}
	slices.SortStableFunc(a.findings, func(x, y Finding) int {
		return cmp.Or(y.severity()-x.severity(), cmp.Compare(x.Field, y.Field))
	})
	var distinct []Finding
	perTopic := map[string]int{}
	for _, f := range a.findings {
		repeats := func(other Finding) bool { return other.Topic == f.Topic && other.Note() == f.Note() }
		if perTopic[f.Topic] < maxFindings && !slices.ContainsFunc(distinct, repeats) {
			perTopic[f.Topic]++
			distinct = append(distinct, f)
		}
	}
	return distinct
}

// report adds a finding about a field of the resource.
func (a *analysis) report(field, topic string, f Finding) {
	if a.onlyMisusedText && !f.misusesText {
		return
	}
	f.Kind, f.Name = a.resource.Kind, a.resource.Name
	f.Field, f.Topic = field, topic
	a.findings = append(a.findings, f)
}

// reportFor adds a finding that one evaluation has revealed. It fails unless the types are only assumed.
func (a *analysis) reportFor(s *site, e *evaluation, f Finding) {
	f.Fails = !e.isAssumed()
	a.report(s.field, e.declaringTopic(), f)
}
