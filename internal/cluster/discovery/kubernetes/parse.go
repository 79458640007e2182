package kubernetes

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/lazy"
)

var (
	labelName  = lazy.Regexp(`^([a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?/)?[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)
	labelValue = lazy.Regexp(`^[A-Za-z0-9]([A-Za-z0-9._-]{0,61}[A-Za-z0-9])?$`)
	dnsLabel   = lazy.Regexp(`^[a-z0-9]([a-z0-9-]{0,61}[a-z0-9])?$`)
)

// Parse parses LABEL=VALUE[,LABEL=VALUE…][,namespace=NAMESPACE][,port=NAME]. The namespace defaults to the pod's own.
// The port is a name or a number, and defaults to "peer". Parse returns an Invalid error for bad input.
func Parse(text string) (*Pods, error) {
	p := &Pods{port: "peer", dir: serviceAccount}
	var labels []string
	seen := map[string]bool{}
	for pair := range strings.SplitSeq(text, ",") {
		name, value, found := strings.Cut(strings.TrimSpace(pair), "=")
		if !found || value == "" {
			return nil, errs.New(errs.Invalid, "invalid pod selector %q; use kubernetes:LABEL=VALUE[,namespace=NAMESPACE][,port=NAME]", pair)
		}
		if seen[name] {
			return nil, errs.New(errs.Invalid, "duplicate key %s in kubernetes:%s", name, text)
		}
		seen[name] = true
		if err := p.set(name, value); err != nil {
			return nil, err
		}
		if name != "namespace" && name != "port" {
			labels = append(labels, name+"="+value)
		}
	}
	if len(labels) == 0 {
		return nil, errs.New(errs.Invalid, "kubernetes:%s has no label and would match every pod in the namespace; add LABEL=VALUE", text)
	}
	p.selector = strings.Join(labels, ",")
	return p, nil
}

func (p *Pods) set(name, value string) error {
	switch name {
	case "namespace":
		p.namespace = value
		return checkText(value, "namespace", dnsLabel())
	case "port":
		p.port = value
		return checkPort(value)
	}
	if err := checkText(name, "label name", labelName()); err != nil {
		return err
	}
	return checkText(value, "label value", labelValue())
}

func checkText(text, what string, form *regexp.Regexp) error {
	if !form.MatchString(text) {
		return errs.New(errs.Invalid, "%q is not a valid Kubernetes %s", text, what)
	}
	return nil
}

func checkPort(port string) error {
	if n, err := strconv.ParseInt(port, 10, 64); err == nil && (n < 1 || n > 65535) || !dnsLabel().MatchString(port) {
		return errs.New(errs.Invalid, "port=%s must be a container port name or a number from 1 to 65535", port)
	}
	return nil
}
