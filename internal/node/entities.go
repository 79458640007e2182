package node

import (
	"context"
	"crypto/rand"
	"strings"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/handling"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/entity/handler/local"
	"github.com/gesta-db/gesta/internal/entity/handler/remote"
	"github.com/gesta-db/gesta/internal/gateway"
	grpcserver "github.com/gesta-db/gesta/internal/server/grpc"
)

// newCommandIDPrefix returns a random prefix for the IDs assigned to commands that arrive without one.
func newCommandIDPrefix() string { return strings.ToLower(rand.Text()[:13]) }

func (n *Node) newGRPCServer() Server {
	p := n.components
	n.grpc = grpcserver.New(grpcserver.Options{
		Gateway: p.Starting, Limits: p.Limits, Memory: p.Memory, TLS: p.TLS, AllowPlaintext: p.AllowPlaintext, TraceSampleInterval: uint64(n.config.TraceEvery),
		Attach: func(caller gateway.Caller, frames *grpcserver.Frames) error {
			return remote.Serve(frames, func(
				ctx context.Context, hello *gestav1.Hello, ticket []byte, h entity.Handler,
			) (*entity.Attached, *gestav1.Welcome, error) {
				return n.gateway.AttachWithTicket(ctx, caller, hello, ticket, h)
			})
		},
		Consume: func(c *grpcserver.Consumer) error { return n.consumers.ServeConsumer(c) },
	})
	return n.grpc
}

// Attach attaches an in-process handler. It returns the same errors as the gateway's Attach.
func (n *Node) Attach(ctx context.Context, hello *gestav1.Hello) (handling.Link, *gestav1.Welcome, error) {
	return local.Open(ctx, hello, func(ctx context.Context, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
		return n.gateway.Attach(ctx, gateway.Caller{Name: "in process", Identity: authz.Server()}, hello, h)
	})
}

// entityMetrics holds the metrics for entities and their handlers.
type entityMetrics struct {
	kinds      perKindMetrics
	duplicates prometheus.Counter
	seconds    prometheus.Histogram
	loads      prometheus.Histogram
	loaded     prometheus.Counter
	idle       prometheus.Counter
	budget     prometheus.Counter
	resets     prometheus.Counter
	handlers   prometheus.Gauge
}

func (m *metrics) entityMetrics() {
	e := &m.entity
	e.kinds.commands = m.counterVec("gesta_commands_total", "Entity commands and state queries, by result: ok or an error code. In all entity metrics, the kind label has the value (other) for entity kinds that have never had a handler on this node, and for kinds beyond the first 100.", "kind", "code")
	e.duplicates = m.counter("gesta_commands_repeated_total", "Duplicate commands that returned their original result.")
	e.seconds = m.histogram("gesta_command_seconds", "Command latency from arrival to result, in seconds.", latencyBuckets)
	e.loads = m.histogram("gesta_entity_load_seconds", "Time to load an entity for a handler, in seconds.", latencyBuckets)
	e.loaded = m.counter("gesta_entity_load_events_total", "Events read to load entities, excluding snapshots.")
	evicted := m.counterVec("gesta_entities_forgotten_total", "Entities evicted from memory, by cause: the kind's idle timeout (idle) or the cache size limit (budget).", "why")
	e.idle, e.budget = evicted.WithLabelValues("idle"), evicted.WithLabelValues("budget")
	e.resets = m.counter("gesta_entity_resets_total", "Times that an entity was reloaded from the log because an append was lost or another writer changed its stream.")
	e.kinds.faults = m.counterVec("gesta_handler_faults_total", "Handler faults, by cause: an invalid result (result), an error or timeout (failure), or a snapshot that could not be stored (state).", "kind", "what")
	e.kinds.opened = m.counterVec("gesta_handler_breakers_opened_total", "Times that a handler process's circuit breaker opened after repeated failures.", "kind")
	e.kinds.open = m.gaugeVec("gesta_handler_breakers_open", "Open circuit breakers of handler processes. A breaker opens after repeated failures in one process; the affected commands then fail immediately. The breakers of single entities are not counted.", "kind")
	e.handlers = m.gauge("gesta_handlers", "Attached handler processes. A process counts only on the node of its primary attachment.")
	e.kinds.init()
}

// entityListener returns a listener that updates the metrics and notifies other nodes when handlers attach or detach.
func (n *Node) entityListener() *entity.Listener {
	l := n.metrics.entityListener()
	countBreaker := l.Breaker
	l.Breaker = func(kind string, open bool) {
		countBreaker(kind, open)
		n.breakers.record(kind, open)
	}
	countFault := l.Faulted
	l.Faulted = func(kind, what string) {
		countFault(kind, what)
		if what == "state" {
			n.recordSnapshotFailure(kind)
		}
	}
	l.Answered = n.recordCommand
	l.FaultCause = n.breakers.recordFault
	missing := new(missingCommands)
	l.MissingCommands = missing.record
	n.health.Register(missing.problems)
	dropped := new(droppedFields)
	l.FieldDropped = dropped.record
	n.health.Register(dropped.problems)
	outgrown := &outgrownStates{limit: n.config.Limits.StateBytes, byKind: map[string]outgrownState{}}
	l.Outgrown = outgrown.record
	n.health.Register(outgrown.problems)
	l.Reported = n.reportHandlers
	return l
}

func (m *metrics) entityListener() *entity.Listener {
	e := &m.entity
	return &entity.Listener{
		Executed: func(kind string, elapsed time.Duration, repeated bool, err error) {
			e.seconds.Observe(elapsed.Seconds())
			if repeated {
				e.duplicates.Inc()
			}
			e.kinds.executed(kind, err)
		},
		Loaded: func(kind string, events int, elapsed time.Duration) {
			e.kinds.served(kind)
			e.loads.Observe(elapsed.Seconds())
			e.loaded.Add(float64(events))
		},
		Evicted: func(_, reason string) {
			if reason == "idle" {
				e.idle.Inc()
			} else {
				e.budget.Inc()
			}
		},
		Reset:    func(string) { e.resets.Inc() },
		Faulted:  func(kind, what string) { e.kinds.faults.WithLabelValues(e.kinds.served(kind).name, what).Inc() },
		Breaker:  e.kinds.breaker,
		Attached: func(n int) { e.handlers.Set(float64(n)) },
	}
}
