package restore

import (
	"context"

	"github.com/gesta-db/gesta/internal/backup/repository"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/inspect"
)

// Verify restores a target of a timeline into the empty directory dir, which the caller deletes, and checks the
// result like gesta check. It starts no node and contacts none. progress receives the bytes restored or checked, and
// their total. The error is errs.Corrupt if the result has a finding.
func Verify(ctx context.Context, repo *repository.Repository, timeline string, target repository.Target, dir string, progress func(done, total int64)) (*Plan, inspect.Report, error) {
	q := Request{
		Target: target, Timeline: timeline, FS: vfs.OS(), Dir: dir,
		Recovery: datadir.Recovery{AllowReachableNodes: true, Tokens: datadir.DropTokens}, AcceptShardLag: true, KeepBlockedEvents: true,
	}
	p, err := Prepare(ctx, repo, q)
	if err != nil {
		return nil, inspect.Report{}, err
	}
	p.opensAccess = false // no node will run
	if _, err := p.Run(ctx, func(bytes int64) { progress(bytes, 2*p.Bytes) }); err != nil {
		return nil, inspect.Report{}, err
	}
	done, checked := p.Bytes, map[uint32]int64{}
	report, err := inspect.Check(inspect.Options{FS: q.FS, Dir: q.Dir, Progress: func(shard uint32, bytes int64) {
		done, checked[shard] = done+bytes-checked[shard], bytes
		progress(done, 2*p.Bytes)
	}})
	if err == nil && len(report.Findings) > 0 {
		f := report.Findings[0]
		err = errs.New(errs.Corrupt, "the restored copy of timeline %s is corrupt: %s at %d: %s", p.Timeline, f.File, f.Offset, f.Message)
	}
	return p, report, err
}
