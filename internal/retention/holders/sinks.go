package holders

import (
	"context"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"

	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/subscription/rowscope"
)

// SinkResidue returns the sinks' files on this node that may contain erased data, each with the reason. exists reports
// whether the subscription with an ID exists.
type SinkResidue func(ctx context.Context, exists func(subscription string) bool) map[string]string

// SinkFiles returns the sinks' files on this node that may contain erased data.
func (f *Finder) SinkFiles(ctx context.Context) (all []receipt.Holder) {
	if f.o.SinkResidue == nil {
		return nil
	}
	declared, _, _ := f.meta.Resources(resource.KindSubscription)
	files := f.o.SinkResidue(ctx, func(id string) bool {
		return slices.ContainsFunc(declared, func(r resource.Resource) bool { return r.ID == id })
	})
	for _, name := range slices.Sorted(maps.Keys(files)) {
		all = append(all, receipt.Holder{Kind: receipt.HolderFile, Name: name, Reason: "on node " + f.o.Host.Identity().Node + ": " + files[name]})
	}
	return all
}

// formerSinks returns a reader for each retained earlier version of a subscription. It reads the topics whose
// tombstones no longer reach that version's destination or keys.
func formerSinks(r *resource.Resource, shards []uint32) (all []receipt.Reader) {
	current, err := r.Subscription()
	if err != nil {
		return nil
	}
	for _, v := range r.Versions[:len(r.Versions)-1] {
		body, _ := resource.Parse(resource.KindSubscription, v.Spec)
		former, ok := body.(*resource.Subscription)
		if !ok || former == nil {
			continue
		}
		name, address := destination(former.To)
		currentName, currentAddress := destination(current.To)
		moved := name != currentName || !reflect.DeepEqual(address, currentAddress)
		was, now := tableMapping(former), tableMapping(current)
		if !moved && len(was.Statements) > 0 {
			kept := rowscope.WrittenTables(current.To)
			moved = slices.ContainsFunc(rowscope.WrittenTables(former.To), func(table string) bool { return !slices.Contains(kept, table) })
		}
		sameKeys := maps.EqualFunc(was.Upsert, now.Upsert, func(a, b resource.Column) bool { return a.Value == b.Value })
		residue := "an earlier version of the subscription delivered the topic there, and the deletion is not delivered; delete the data manually"
		if !moved && !sameKeys && residualData(r.Name, current) == "" { // otherwise, the receipt already has a remedy
			moved, residue = true, "an earlier version of the subscription computed other keys, which the deletion does not reach; "+
				"unless the subscription has been rebuilt since, "+skippedDeletionRemedy(r.Name, current)
		}
		for _, shard := range shards {
			all = append(all, receipt.Reader{
				Kind: receipt.HolderSink, Name: fmt.Sprintf("%s (%s)", r.Name, name), Shard: shard, Offset: math.MaxUint64,
				Reads:   func(topic string) bool { return former.Reads(topic) && (moved || !current.Reads(topic)) },
				Residue: residue,
			})
		}
	}
	return all
}

// tableMapping returns the mapping of a subscription's sink, which is empty if it writes no rows.
func tableMapping(s *resource.Subscription) resource.Table {
	if s.To == nil || s.To.TableMapping() == nil {
		return resource.Table{}
	}
	return *s.To.TableMapping()
}

// destination describes where a subscription delivers. The address distinguishes destinations with the same name. It
// may contain secrets.
func destination(to *resource.To) (name string, address any) {
	tables := "tables"
	if to != nil && to.TableMapping() != nil && to.TableMapping().Table != "" {
		tables = "table " + to.TableMapping().Table
	}
	switch {
	case to == nil || to.Kind() == "":
		return "consumers", nil
	case to.SQLite != nil:
		return tables + " in " + to.SQLite.File, to.SQLite.NodeID
	case to.Postgres != nil:
		return "PostgreSQL " + tables, to.Postgres.URL
	case to.MySQL != nil:
		return "MySQL " + tables, to.MySQL.URL
	case to.Redis != nil:
		return "Redis keys " + to.Redis.Prefix + "*", to.Redis.URL
	case to.Kafka != nil:
		return "Kafka topic " + to.Kafka.Topic, to.Kafka.Brokers
	case to.HTTP != nil:
		return "webhook", to.HTTP.URL
	}
	return to.Kind(), nil
}

// StoreCheckpoints implements the field of retention.ErasureOptions.
func (f *Finder) StoreCheckpoints(ctx context.Context, shard uint32, log retention.Log, topic string, upTo uint64) error {
	_, err := f.o.Subscriptions.Backlogs(ctx, shard, log, upTo, topic)
	return err
}
