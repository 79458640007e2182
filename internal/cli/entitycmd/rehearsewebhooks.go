package entitycmd

import (
	"context"
	"iter"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity/handler/webhook"
)

// webhookBuild is a candidate that consists of HTTP handlers. Its maps are keyed by kind.
type webhookBuild struct {
	hellos map[string]*gestav1.Hello
	hooks  map[string]*webhook.Candidate
}

func openWebhookBuild(file string) (*webhookBuild, error) {
	configs, err := readWebhooks(file)
	if err != nil {
		return nil, err
	}
	if len(configs) == 0 {
		return nil, errs.New(errs.Invalid, "%s lists no handlers; add the candidate's URL and kinds", file)
	}
	b := &webhookBuild{hellos: map[string]*gestav1.Hello{}, hooks: map[string]*webhook.Candidate{}}
	for _, config := range configs {
		for _, k := range config.Hello.Kinds {
			if b.hellos[k.Name] != nil {
				return nil, errs.New(errs.Invalid, "%s has several handlers for kind %s; list only the candidate", file, k.Name)
			}
			b.hellos[k.Name] = config.Hello
			b.hooks[k.Name] = webhook.NewCandidate(config)
		}
	}
	return b, nil
}

// Kinds implements candidateBuild. It does not wait, because the file declares all kinds.
func (b *webhookBuild) Kinds(context.Context, []string, time.Duration) (map[string]*gestav1.Hello, error) {
	return b.hellos, nil
}

// Declarations implements candidateBuild. HTTP handlers do not use start.
func (b *webhookBuild) Declarations() []*gestav1.BuildDeclaration { return nil }

// Fold implements candidateBuild.
func (b *webhookBuild) Fold(ctx context.Context, kind, _ string, parts iter.Seq2[*gestav1.Task, error]) (*gestav1.Result, error) {
	return b.hooks[kind].Fold(ctx, parts)
}

func (b *webhookBuild) close() {
	for _, hook := range b.hooks {
		hook.Close()
	}
}
