package meta

import (
	"encoding/json"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/vfs/crashfs"
	"github.com/gesta-db/gesta/internal/resource"
)

// After a restore, only the operator of a cluster with actions has to resume the timers.
func TestOnlyClustersWithActionsPauseTimers(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	if err := m.PauseExternal(t.Context()); err != nil {
		t.Fatal(err)
	}
	timers, changed := m.Timers()
	if timers.Paused != "" || m.CanHaveTimers() {
		t.Fatalf("got %+v without actions, want no timers", timers)
	}

	if err := m.EnableActions(t.Context(), []string{"orders"}); err != nil {
		t.Fatal(err)
	}
	select {
	case <-changed:
	default:
		t.Error("enabling actions did not wake the timer workers")
	}
	if err := m.PauseExternal(t.Context()); err != nil {
		t.Fatal(err)
	}
	if timers, _ := m.Timers(); timers.Paused != TimersPausedByRecovery {
		t.Errorf("got %+v with actions, want a pause", timers)
	}
}

// TestKafkaBackedKindsHaveNoActions checks both orders in which a kind could become both.
func TestKafkaBackedKindsHaveNoActions(t *testing.T) {
	m := open(t, options(crashfs.New(1)))
	defer m.Close()
	member(t, m)
	backed := func(name string) resource.Item {
		return resource.Item{Kind: "topic", Name: name, Spec: json.RawMessage(`{"kafka":{"brokers":["k:9092"],"topic":"` + name + `"}}`)}
	}
	applyResources(t, m, backed("orders"))
	if err := m.EnableActions(t.Context(), []string{"orders", "payments"}); errs.CodeOf(err) != errs.Unsupported {
		t.Errorf("enabling actions for a Kafka-backed kind: %v", err)
	}
	if err := m.EnableActions(t.Context(), []string{"payments"}); err != nil {
		t.Fatal(err)
	}
	if _, _, err := m.ApplyResources(t.Context(), resource.ChangeSet{Items: []resource.Item{backed("payments")}}); errs.CodeOf(err) != errs.Unsupported {
		t.Errorf("backing a kind with actions by Kafka: %v", err)
	}
}
