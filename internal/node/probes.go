package node

import (
	"context"
	"errors"
	"os"
	"strings"

	"github.com/gesta-db/gesta/internal/auth/oidc"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/shard"
	"github.com/gesta-db/gesta/internal/subscription"
)

// This file repeats the inexpensive checks of startup and of apply, so that what would break a restart or a failover is
// a problem beforehand.

// WithConfigSources makes the node report a problem if its configuration file can no longer be loaded.
func WithConfigSources(s Sources) Option { return func(o *options) { o.configSources = s } }

// startProbes runs the probes until ctx is done.
func (n *Node) startProbes(ctx context.Context, o *options) {
	local := append(n.dataProbes(), n.settingProbes(o)...)
	n.health.RegisterProbes(ctx, func() []health.Probe { return local })
	n.health.RegisterProbes(ctx, health.Cached(func() ([]health.Probe, <-chan struct{}) {
		all, _, changed := n.engine.host.Meta().Resources("")
		return n.resourceProbes(o, all), changed
	}))
	n.startLoginProbes(ctx, o)
	if o.compactionNotice != nil {
		o.compactionNotice.start(ctx, n)
	}
}

// dataProbes returns the probes of the data directory.
func (n *Node) dataProbes() []health.Probe {
	wasLost := false
	checkLogs := func(context.Context) error {
		err := n.engine.host.CheckFiles()
		lost := errors.Is(err, shard.ErrActiveSegmentMissing)
		n.disk.logLost.Store(lost && wasLost && len(n.engine.host.OtherVoters()) == 0)
		wasLost = lost
		return err
	}
	return []health.Probe{{
		Code: health.DataDirectoryFailed, Subject: n.ID(), Effect: "node " + n.ID() + " cannot use its data directory",
		Run: func(context.Context) error { return n.dataDir.Check() },
	}, {
		Code: health.DataDirectoryFailed, Subject: n.ID(), Effect: "node " + n.ID() + " has lost files of its logs",
		Run: checkLogs,
	}}
}

// settingProbes returns a probe for each group of files that the node reads when it starts.
func (n *Node) settingProbes(o *options) (probes []health.Probe) {
	add := func(name string, check func() error, files ...string) {
		if canReread(files) {
			probes = append(probes, health.Probe{
				Code: health.ConfigurationInvalid, Subject: n.ID() + "/" + name,
				Effect: "node " + n.ID() + " would not work after a restart",
				Run:    func(context.Context) error { return check() },
			})
		}
	}
	c := &n.config
	add("config", func() error {
		_, err := LoadConfig(o.configSources)
		return n.withoutContents(o.configSources.File, err)
	}, o.configSources.File)
	add("webhooks", func() error {
		_, err := c.readWebhooks()
		return n.withoutContents(c.Webhooks, err)
	}, c.Webhooks)
	add("admin_token_file", n.access.Admin.CheckTokenFile, c.AdminTokenFile)
	if n.certificates != nil {
		add("tls", func() error {
			self, _ := n.engine.host.Meta().Member(n.engine.host.Identity().Replica)
			return n.certificates.checkFiles(self.Peer)
		}, c.tlsFiles()...)
	}
	return probes
}

// withoutContents logs the error from loading a file, and returns one that cannot quote the file's credentials.
func (n *Node) withoutContents(file string, err error) error {
	if err == nil {
		return nil
	}
	n.log.Warn("failed to load a file that the next start requires", "file", file, "error", err)
	return errs.New(errs.Invalid, "%s is unreadable or invalid; the node's log has the error", file)
}

// canReread reports whether at least one file is named, and none is a pipe or a device.
func canReread(files []string) bool {
	for _, name := range files {
		if info, err := os.Stat(name); err == nil && !info.Mode().IsRegular() {
			return false
		}
	}
	return strings.Join(files, "") != ""
}

// resourceProbes returns a probe for each active resource that uses an external system without a login. Any node may
// have to run it.
func (n *Node) resourceProbes(o *options, all []resource.Resource) (probes []health.Probe) {
	for i := range all {
		r := &all[i]
		if check := n.resourceCheck(o, externalSpec(r)); check != nil {
			probes = append(probes, n.resourceProbe(r.Kind, r.Name, r.Version().Change, check))
		}
	}
	return probes
}

// resourceProbe returns the probe that runs the check of a resource.
func (n *Node) resourceProbe(kind, name string, version uint64, check func(context.Context) error) health.Probe {
	return health.Probe{
		Code: health.ResourceUnusable, Subject: kind + "/" + name, Version: version,
		Effect: kind + " " + name + " fails its check on node " + n.ID(), Run: withPlainError(check),
	}
}

// withPlainError redacts the error of a check, and joins the lines that a driver's error can have.
func withPlainError(check func(context.Context) error) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := check(ctx); err != nil {
			return errs.New(errs.CodeOf(err), "%s", strings.Join(strings.Fields(sensitive.Redact(err.Error())), " "))
		}
		return nil
	}
}

// checkSecrets returns an error if one of the named secrets cannot be read.
func (o *options) checkSecrets(names []string) error {
	if o.readSecret == nil {
		return nil
	}
	for _, name := range names {
		if _, err := o.readSecret(name); err != nil {
			return err
		}
	}
	return nil
}

// externalSpec returns the definition of an active resource that uses an external system, and otherwise nil. The
// components themselves report the definitions that they cannot parse.
func externalSpec(r *resource.Resource) any {
	if r.Paused || !resource.KindOf(r.Kind).MayBeExternal() { // avoids parsing large schemas
		return nil
	}
	d, err := resource.FromSpec(r.Kind, r.Name, r.Version().Spec)
	if err != nil || !d.IsExternal() {
		return nil
	}
	return d.Body
}

// resourceCheck returns the function that tests a resource on this node. It returns nil if the resource needs none, or
// if loginResources covers it.
func (n *Node) resourceCheck(o *options, body any) func(context.Context) error {
	switch spec := body.(type) {
	case *resource.Issuer:
		return func(ctx context.Context) error {
			_, err := oidc.CheckIssuer(ctx, spec)
			return err
		}
	case *resource.Backup:
		return n.backups.Pinger(spec)
	case *resource.Subscription:
		if !o.idleConnectors && !spec.Disabled && spec.To.HTTP != nil {
			return func(ctx context.Context) error { return n.checkWebhook(ctx, o, spec) }
		}
	}
	return nil
}

// checkWebhook reads a webhook's secrets, and connects to it if that is useful. One with an expected delay may be
// offline. It has no session that could outlast its credentials, so on a single node its deliveries test everything.
func (n *Node) checkWebhook(ctx context.Context, o *options, s *resource.Subscription) error {
	target, err := subscription.OpenTarget(o.sinks[s.To.Kind()], s)
	if err != nil {
		return err
	}
	defer target.Close()
	if s.ExpectedDelay != 0 || len(n.engine.otherMembers()) == 0 {
		return nil
	}
	return target.Ping(ctx)
}
