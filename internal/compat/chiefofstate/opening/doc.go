// Package opening delays the Chief of State servers while entities may have events that this cluster lacks: the events
// are still in the PostgreSQL journal, an import is incomplete, or the data volume is missing. A command accepted too
// early would run against an entity without its history.
//
// The servers open once, and only after this node has read the log and found nothing missing. If entities have events
// and no import is in progress, the journal is not queried and need not exist. The package writes to neither the log
// nor the journal.
//
// The caller supplies the journal check in [Options], so the package does not depend on PostgreSQL.
package opening
