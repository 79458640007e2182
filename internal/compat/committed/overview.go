package committed

import (
	"cmp"
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
)

type pipelineStatus struct {
	Topic       string             `json:"topic"`
	HeadIndex   uint64             `json:"headIndex"`
	Ingestable  string             `json:"ingestable,omitempty"`
	Ingest      *ingestableStatus  `json:"ingest,omitempty"`
	IngestError string             `json:"ingestError,omitempty"`
	Syncables   []pipelineSyncable `json:"syncables"`
	CaughtUp    bool               `json:"caughtUp"`
}

type pipelineSyncable struct {
	ID              string `json:"id"`
	WorkerState     string `json:"workerState"`
	Stuck           bool   `json:"stuck"`
	CheckpointIndex uint64 `json:"checkpointIndex"`
	Lag             uint64 `json:"lag"`
	CaughtUp        bool   `json:"caughtUp"`
	Error           string `json:"error,omitempty"`
}

// getPipeline describes a type's ingestable and then its syncables, so that a row on its way is seen in one of them.
func getPipeline(r *request) (any, error) {
	typ, err := r.find(r.ctx, document.KindType, r.id(), "type_not_found")
	c, failed := r.loadCatalog(r.ctx)
	if err = cmp.Or(err, failed); err != nil {
		return nil, err
	}
	p := &pipelineStatus{Topic: typ.id, Syncables: []pipelineSyncable{}, CaughtUp: true}
	for _, e := range dependents(c, typ) {
		if e.kind == document.KindIngestable {
			if p.Ingest, err = r.confirmedStatus(r.ctx, e.id); err != nil {
				p.IngestError = problemOf(err).Message
			}
			p.Ingestable, p.CaughtUp = e.id, p.CaughtUp && err == nil && p.Ingest.CaughtUp
			continue
		}
		one := pipelineSyncable{ID: e.id, WorkerState: workerRunning}
		if s, err := r.syncableStatus(e.id); err != nil {
			one.Error = problemOf(err).Message
		} else {
			one, p.HeadIndex = pipelineSyncable{e.id, s.WorkerState, s.Stuck, s.CheckpointIndex, s.Lag, s.CaughtUp, ""}, max(p.HeadIndex, s.HeadIndex)
		}
		p.Syncables, p.CaughtUp = append(p.Syncables, one), p.CaughtUp && one.CaughtUp
	}
	end, err := r.endOf(r.ctx, nameOf(typ.id))
	p.HeadIndex = max(p.HeadIndex, end.Offset)
	return p, err
}

// workerRef names a worker or a document in a response.
type workerRef struct {
	Kind  string `json:"kind"`
	ID    string `json:"id"`
	Error string `json:"error,omitempty"`
}

func getClusterStatus(r *request) (any, error) {
	c, err := r.loadCatalog(r.ctx)
	if err != nil {
		return nil, err
	}
	parked := []workerRef{}
	for _, e := range c.list(document.KindIngestable) {
		if status, err := r.ingestableStatus(r.ctx, e.id); err != nil {
			return nil, err
		} else if status.WorkerState == workerParked {
			parked = append(parked, workerRef{Kind: "ingest", ID: e.id})
		}
	}
	for _, e := range c.list(document.KindSyncable) {
		if _, lane, err := r.lane(e.id); err != nil {
			return nil, err
		} else if isParked(lane) {
			parked = append(parked, workerRef{Kind: "sync", ID: e.id})
		}
	}
	return map[string]any{"parkedWorkers": parked}, nil
}

// catalogTimeout is how long a node's status waits for the documents before it uses those that the node has cached.
const catalogTimeout = 5 * time.Second

// getNodeStatus describes this node, even without a quorum.
func getNodeStatus(r *request) (any, error) {
	node, err := gestav1.NewNodeClient(r.admin).Status(r.ctx, &gestav1.StatusRequest{})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.ctx, catalogTimeout)
	defer cancel()
	c, err := r.loadCatalog(ctx)
	if err != nil {
		c = r.catalog.Load()
	}
	degraded := []workerRef{}
	for _, e := range slices.Concat(c.list(document.KindDatabase), c.list(document.KindIngestable), c.list(document.KindSyncable)) {
		if err := checkVariables(e.current().Document, r.Env); err != nil {
			degraded = append(degraded, workerRef{string(e.kind), e.id, problemOf(err).Message})
		}
	}
	state := diskState(node.GetDiskFreeBytes(), node.GetDiskFloorBytes())
	admission := map[string]any{"admitted": state != "full", "state": state, "source": "local"}
	if state == "full" {
		admission["reason"] = "free disk space is below the minimum"
	}
	return map[string]any{
		"node": nodeNumber(node.GetNodeId()), "leader": nodeNumber(r.leader(r.ctx)), "appliedIndex": first(node.GetShards(), ofShard).GetAppliedIndex(),
		"safeMode": r.Settings.SafeMode, "degradedConfigs": degraded, "disk": map[string]any{"state": state, "admission": admission},
	}, nil
}

// diskState classifies free space in relation to the minimum, below which a node rejects writes.
func diskState(free, minimum uint64) string {
	switch {
	case free < minimum:
		return "full"
	case free < 2*minimum:
		return "critical"
	case free < 4*minimum:
		return "warn"
	}
	return "ok"
}
