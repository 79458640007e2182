package postgres

import (
	"context"
	"fmt"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// exceedsLimits reports whether the slot retains more than is safe for the database.
func (c *Connector) exceedsLimits(k *slotUsage) bool {
	return (c.walLimit != 0 && k.wal > c.walLimit) || k.age >= c.maxCatalogAge
}

// nearLimit describes the source's limit of which its backlog has used more than half, or returns "" if there is none.
func (c *Connector) nearLimit(k *slotUsage) string {
	switch {
	case k.isCaughtUp():
		return ""
	case c.walLimit != 0 && k.wal > c.walLimit/2:
		return fmt.Sprintf("%s of WAL, and wal_limit is %s", formatSize(k.wal), formatSize(c.walLimit))
	case k.age >= c.maxCatalogAge/2:
		return fmt.Sprintf("catalog rows for %d transactions, and the limit is %d", k.age, c.maxCatalogAge)
	}
	return ""
}

// mustDropSlot passes a measurement to the connector's slotGuard, and returns its decision.
func (f *feed) mustDropSlot(k *slotUsage) bool {
	c := f.connector
	s := slotSample{
		at: c.clock.Now(), serverStart: f.server.startTime, confirmed: k.confirmed, backlog: k.unconfirmedBytes(),
		atRisk: c.nearLimit(k) != "", exceeded: c.exceedsLimits(k),
	}
	if at := c.ingestedAt.Load(); at != nil && c.backedUp == nil { // otherwise only a backup advances the slot
		s.ingestedAt = *at
	}
	return c.guard.observe(s)
}

// RetainedBytes implements source.RetentionReporter.
func (c *Connector) RetainedBytes() uint64 {
	if k := c.usage.Load(); k != nil {
		return k.wal
	}
	return 0
}

// RetentionWarnings implements source.RetentionReporter.
func (c *Connector) RetentionWarnings() (warnings []string) {
	k := c.usage.Load()
	if k == nil {
		return nil
	}
	loss := "which loses the unread changes; a resync restores only the current rows"
	if c.outbox {
		loss = "which loses the unread outbox events; a resync cannot recover them"
	}
	if usage := c.nearLimit(k); usage != "" {
		warnings = append(warnings, fmt.Sprintf("the replication slot retains %s. Above the limit, a source that runs "+
			"for %d minutes without reducing its backlog drops the slot, %s. Let the source catch up, or raise wal_limit",
			usage, slotGrace/time.Minute, loss))
	}
	if k.serverLimit > 0 && k.wal > k.serverLimit/2 {
		warnings = append(warnings, fmt.Sprintf("the replication slot retains %s of WAL, and max_slot_wal_keep_size is "+
			"%s. Above that, PostgreSQL invalidates the slot, %s. Let the source catch up, or raise the setting",
			formatSize(k.wal), formatSize(k.serverLimit), loss))
	}
	return warnings
}

// MeasureRetention implements source.RetentionReporter.
func (c *Connector) MeasureRetention(ctx context.Context, at source.Checkpoint) error {
	p, err := parseCheckpoint(at)
	if err != nil || p.Slot == "" {
		return err
	}
	sql, err := c.connect(ctx, nil)
	if err != nil {
		return c.classify(err)
	}
	defer sql.disconnect()
	_, err = c.measureSlot(ctx, sql, p.Slot)
	return c.classify(err)
}
