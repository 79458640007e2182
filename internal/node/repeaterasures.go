package node

import (
	"context"
	"fmt"

	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/retention"
)

// repeatErasures repeats the requests that a restore has undone. It must return before clients are admitted, and
// before the worker for owners starts.
func (n *Node) repeatErasures(ctx context.Context) error {
	work, firstStart, err := n.dataDir.Undone()
	if err != nil || !firstStart && len(work.Owners) == 0 {
		return err
	}
	if !firstStart && len(n.engine.host.OtherVoters()) > 0 { // another node may lead the first shard
		n.log.Warn("an earlier release started this restored node without repeating the erasures of owners; "+
			"run gesta erase --owner for each owner in the file, and then delete it",
			"file", n.dataDir.Path(datadir.RestoredOwnersName))
		return nil
	}
	ctx = retention.WithUndoneRepositories(ctx, work.Repositories)
	reapply := func(records []datadir.Repetition) error {
		return n.erasures.Reapply(ctx, n.dataDir.RestoreID(), records)
	}
	if err := n.owners.Repeat(ctx, work, reapply); err != nil {
		return fmt.Errorf("repeat the erasures after a restore: %w", err)
	}
	if len(work.Erasures)+len(work.Owners) > 0 {
		n.log.Info("repeated the erasures that were requested after the restored time",
			"erasures", len(work.Erasures), "owners", len(work.Owners))
	}
	return n.dataDir.ClearUndone()
}

// resumeErasures completes a restore, and then starts the workers for the erasures of owners.
func (n *Node) resumeErasures(ctx context.Context) error {
	if err := n.repeatErasures(ctx); err != nil {
		return err
	}
	n.engine.router.RegisterWorker("ownership", health.ErasureStalled, n.owners.RunOnLeader)
	n.engine.router.RegisterWorker("repetitions", health.WorkerStalled, n.owners.WatchRepetitions)
	return nil
}
