package entity

import (
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/schema/declared"
)

// ResourceChecker compares the stored resources with the types of a build.
type ResourceChecker interface {
	// CheckExpressions returns the findings for a build that does not use start.
	CheckExpressions(k *declared.Kind) []*gestav1.BuildFinding
	// ResourcesIgnoring returns the kind and name of each reader of a topic that skips the events of a type.
	ResourcesIgnoring(topic, eventType string) []string
}

// maxResourceWarnings limits the findings that a handler receives for one kind.
const maxResourceWarnings = 10

// checkResources warns a new handler about the resources that conflict with its types.
func (d *Dispatcher) checkResources(b *binding) {
	findings := d.cfg.Resources.CheckExpressions(b.conf.Types)
	if len(findings) > 0 {
		d.runOnLoop(func(c *Core) { c.warnFindings(b, findings[:min(len(findings), maxResourceWarnings)]) })
	}
}

// warnFindings logs findings, and sends them to a handler as warnings.
func (p *handlerPool) warnFindings(b *binding, findings []*gestav1.BuildFinding) {
	a := b.attachment
	if a.draining { // it may have left during the check
		return
	}
	for _, f := range findings {
		p.cfg.Logger.Warn("a resource conflicts with the types of a build",
			"kind", b.kind.name, "conflict", f.Subject, "remedy", f.Remedy, "process", a.name)
		a.frame.Warnings = append(a.frame.Warnings, f.Subject+"; "+f.Remedy)
	}
	p.out.markDirty(a)
}
