package retention

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
	"github.com/gesta-db/gesta/internal/event"
)

// A recovery or restore rewinds the sources, which then ingest some upstream changes a second time. These can include
// the events of a stream that was erased while the source was paused. Such an erasure stays incomplete until it is
// requested again after the source has caught up.

// findReimports determines the sources that may import the streams again that the requests erase on this node. It must
// be called before the streams are read, so that an erasure covers all that a source has imported while catching up.
func (s *Erasures) findReimports(ctx context.Context, info *TopicInfo, requests []eraseRequest) error {
	if s.o.Reimports == nil || !requests[0].erasesStream() {
		return nil
	}
	var earlier []string
	for i := range requests {
		w := s.r.workers.get(info.ShardOf(requests[i].Key))
		if w == nil {
			continue
		}
		e, _, err := w.erasure(ctx, (&event.Erasure{Topic: requests[i].Topic, Key: requests[i].Key}).Name())
		if err != nil && errs.CodeOf(err) != errs.NoLeader {
			return err
		}
		if e != nil {
			earlier = append(earlier, e.Reimport...)
		}
	}
	slices.Sort(earlier)
	sources := s.o.Reimports(ctx, requests[0].Topic, slices.Compact(earlier))
	for i := range requests {
		requests[i].reimport = sources
	}
	return nil
}

// reimportHolders returns a holder for each source that may import the stream again.
func (f *eraseResult) reimportHolders() (all []Holder) {
	for _, source := range f.Reimport {
		all = append(all, Holder{HolderSource, source, fmt.Sprintf("may import the stream again after a recovery or restore; once it has "+
			"caught up, run \"gesta erase %s\" again", usertext.ShellWord(f.Topic+"/"+f.Key))})
	}
	return all
}
