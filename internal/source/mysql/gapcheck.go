package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// awaitCaptured waits until MySQL has finished committing the captured transactions. It sends a transaction to replicas
// before it adds it to gtid_executed, so after a quick reconnect the checkpoint can be ahead without any gap.
func (f *feed) awaitCaptured(ctx context.Context) error {
	if f.server.mariadb || f.checkpoint.mariadb() {
		return nil
	}
	captured, err := f.checkpoint.gtids()
	if err != nil {
		return err
	}
	for {
		executed, err := f.server.executed(ctx, f.sql)
		if err != nil || captured.within(executed) {
			return err
		}
		known, err := committing(ctx, f.sql)
		if err != nil || !captured.within(known) { // checkHistory reports the gap
			return err
		}
		if err = retry.Sleep(ctx, visibilityInterval); err != nil {
			return err
		}
	}
}

// resume verifies that the server has the checkpoint's history and all later transactions. If an operator has accepted
// a gap, it moves to the server's current position instead of failing.
func (s *schemaTracker) resume(ctx context.Context, executed gtids) (err error) {
	if s.position, err = s.checkpoint.gtids(); err != nil {
		return err
	}
	if s.checkpoint.mariadb() != s.server.mariadb {
		err = gap("the server changed between MySQL and MariaDB (now %s)", s.server.version)
	} else {
		err = s.checkHistory(ctx, executed)
	}
	if !s.accepted {
		return err
	}
	s.pending["resume"] = nil
	if err == nil {
		err = s.probeBinlog(ctx)
	}
	if !cdc.IsGap(classify(err, s.connector.secrets)) {
		return err
	}
	s.resetCheckpoint(executed)
	return nil
}

// errProbed ends the stream of probeBinlog.
var errProbed = errors.New("the binlog continues at the checkpoint")

// probeBinlog streams the binlog up to the checkpoint, to find the gaps that only a stream shows: a reused GTID, and a
// position that the server rejects.
func (s *schemaTracker) probeBinlog(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	// MariaDB sends heartbeats only at the end of the binlog. MySQL also sends them while it skips transactions.
	awaitsNewest := !s.server.mariadb && !s.skippable(false).within(s.skippable(true))
	t := &txnAssembler{at: s.position, newest: s.checkpoint.Newest}
	t.skipsGaps = func() bool { return true } // the feed can pass these gaps without losing later changes
	t.onBegin = func() error { return errProbed }
	t.draining = func() bool { return !awaitsNewest || t.pos.gtid.String() == t.newest.GTID }
	t.drained = func(gtids) { cancel(errProbed) }
	err := s.follow(ctx, t)
	if err = cmp.Or(context.Cause(ctx), err); errors.Is(err, errProbed) {
		return nil
	}
	return err
}

// checkHistory returns a gap if the server lacks captured transactions or has purged uncaptured ones.
func (f *feed) checkHistory(ctx context.Context, executed gtids) (err error) {
	if f.server.mariadb {
		err = f.checkDomains(ctx)
	} else if missing := f.position.minus(executed); len(missing.bySource) > 0 {
		err = gap("the server is missing transactions that were already captured (%s): a lagging replica was promoted, "+
			"or the server was reset or restored from a backup", missing)
	}
	if err != nil {
		return err
	}
	if f.purged, err = f.server.purged(ctx, f.sql); err != nil {
		return err
	}
	if lost := f.purged.minus(f.skippable(false)); len(lost.bySource) > 0 {
		return gap("the server purged transactions from its binlog before they were captured: %s. If they did not change "+
			"the captured tables, resume the source with --accept-history", lost)
	}
	return nil
}

// purged returns the transactions that the server has removed from its binlog.
func (s *server) purged(ctx context.Context, db querier) (gtids, error) {
	if !s.mariadb {
		return s.gtids(ctx, db, "select @@global.gtid_purged")
	}
	all, err := queryRows(ctx, db, "show binary logs")
	if err != nil || len(all) == 0 {
		return gtids{mariadb: true}, nil // without this privilege, the binlog stream reports the gap instead
	}
	const fromStart = 4
	return s.gtids(ctx, db, fmt.Sprintf("select coalesce(binlog_gtid_pos(x'%x', %d), '')", all[0][0], fromStart))
}

// checkDomains verifies that MariaDB's binlog contains the checkpoint's transactions. The server itself reports later
// transactions that were purged.
func (f *feed) checkDomains(ctx context.Context) error {
	all, err := queryRows(ctx, f.sql, "select @@global.gtid_binlog_state")
	if err != nil {
		return err
	}
	state, err := parseMariaDBGTIDs(all[0][0]) // the last GTID of each domain and server ID
	if err != nil {
		return err
	}
	for domain := range f.position.bySource {
		last := f.position.last(domain)
		covers := func(g gtid) bool { return g.sourceID == domain && g.server == last.server && g.number >= last.number }
		if !slices.ContainsFunc(state, covers) {
			return errMissingTransaction(last)
		}
	}
	return nil
}

// errMissingTransaction returns the gap for a captured transaction that MariaDB's binlog lacks.
func errMissingTransaction(g gtid) error {
	return gap("the server's binlog is missing transaction %s, which was already captured: a lagging replica was "+
		"promoted, or the server was reset or restored from a backup", g)
}

// skippable returns the transactions that the server does not need to send. If recheck is true, it omits the latest
// captured transaction, so that it is sent again and its commit time can be compared.
func (f *feed) skippable(recheck bool) gtids {
	known := f.position.clone()
	rewound := map[string]bool{}
	// back moves known before a transaction. In MariaDB, the first held transaction of a domain is certain to precede
	// the position. Among several, the sequence numbers decide. The latest transaction follows all of them.
	back := func(name, behind string, held bool) {
		all, err := readGTIDs(name, known.mariadb)
		if err != nil {
			return
		}
		if !known.mariadb {
			known = known.minus(all)
			return
		}
		for domain := range all.bySource {
			earlier, err := readGTIDs(domain+"-"+behind, true)
			if err != nil {
				continue
			}
			lower := earlier.last(domain).number < known.last(domain).number
			if held && (lower || !rewound[domain]) || lower && !rewound[domain] {
				maps.Copy(known.bySource, earlier.bySource)
				rewound[domain] = true
			}
		}
	}
	for _, h := range f.checkpoint.Prepared {
		if !h.Emitted {
			back(h.GTID, h.Previous, true)
		}
	}
	if recheck && f.checkpoint.Newest != nil {
		newest, err := readGTIDs(f.checkpoint.Newest.GTID, known.mariadb)
		if err == nil && len(newest.minus(f.purged).bySource) > 0 {
			back(f.checkpoint.Newest.GTID, f.checkpoint.Newest.Previous, false)
		}
	}
	return known
}

// clonePrepared returns a copy of a checkpoint's prepared XA transactions. It is never nil.
func clonePrepared(all map[string]preparedTxn) map[string]preparedTxn {
	if all == nil {
		return map[string]preparedTxn{}
	}
	return maps.Clone(all)
}
