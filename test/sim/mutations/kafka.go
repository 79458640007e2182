package mutations

// Kafka lists the mutations of the Kafka integration, whose simulations are in other packages.
var Kafka = []Mutation{
	{
		Rule: "kafka: a transaction whose commit request was retried is treated as committed",
		File: "internal/connector/kafka/producer.go",
		Old:  "	if p.lost.Load() { // the response arrived only after",
		New:  "	if false { // the response arrived only after",
		Test: producers, Reason: kafkaReason,
	},
	{
		Rule: "kafka: a transaction is committed although a broker did not respond",
		File: "internal/connector/kafka/producer.go",
		Old:  "	if err != nil || p.lost.Load() {",
		New:  "	if err != nil {",
		Test: producers, Reason: kafkaReason,
	},
	{
		Rule: "kafka: a fencing marker is accepted although its request was retried",
		File: "internal/connector/kafka/producer.go",
		Old:  "	if err == nil && m.lost.Load() {",
		New:  "	if false {",
		Test: producers, Reason: kafkaReason,
	},
	{
		Rule: "kafka: a fencing marker from another producer epoch is accepted",
		File: "internal/connector/kafka/producer.go",
		Old:  " && r.ProducerEpoch >= m.Epoch",
		New:  "",
		Test: producers, Reason: kafkaReason,
	},
	{
		Rule: "kafka: a transaction that the brokers left open takes the outcome of the next one",
		File: "internal/connector/kafka/producer.go",
		Old:  "	if atomicOutcome {\n",
		New:  "	if false {\n",
		Test: sinks, Reason: kafkaReason,
	},
	{
		Rule: "sink kafka: the checkpoint is read before the transactional ID is fenced",
		File: "internal/subscription/sink/kafka/checkpointtopic.go",
		Old: `	p, mark, err := l.cluster.TakeOver(ctx, id, append(written, at), optionsOf(l.config)...)
	if err != nil {
		return nil, nil, err
	}
	found, err := l.readTo(ctx, at, mark, checkpointKey(lane))
`,
		New: `	p, mark, err := l.cluster.TakeOver(ctx, id+"-look", append(written, at), optionsOf(l.config)...)
	if err != nil {
		return nil, nil, err
	}
	found, err := l.readTo(ctx, at, mark, checkpointKey(lane))
	if err == nil {
		p.Close()
		p, _, err = l.cluster.TakeOver(ctx, id, nil, optionsOf(l.config)...)
	}
`,
		Test: sinks, Reason: kafkaReason,
	},
	{
		Rule: "sink kafka: the checkpoint is read only up to the first marker",
		File: "internal/subscription/sink/kafka/checkpointtopic.go",
		Old:  "if last = one.Offset; mark.Is(one) {",
		New:  "if last = one.Offset; one.Attrs.IsControl() {",
		Test: sinks, Reason: kafkaReason,
	},
	{
		Rule: "backed: a new leader validates appends before the log has caught up",
		File: "internal/source/backed/core.go",
		Old:  "	c.phase, c.awaited = catchingUp, marks",
		New:  "	c.phase, c.awaited = catchingUp, nil",
		Test: topics, Reason: kafkaReason,
	},
	{
		Rule: "backed: markers from another writer are accepted",
		File: "internal/source/backed/core.go",
		Old:  "source.Mark{Partition: m.Partition, ProducerID: m.ProducerID}]; !ok || epoch < m.Epoch {",
		New:  "source.Mark{Partition: m.Partition, ProducerID: m.ProducerID}]; !ok && epoch < m.Epoch {",
		Test: topics, Reason: kafkaReason,
	},
	{
		Rule: "backed: the writer continues after an unknown outcome",
		File: "internal/source/backed/core.go",
		Old:  "	case over || errors.Is(err, ErrOutcomeUnknown):\n		c.abandonWriter(now, err)",
		New:  "	case over || errors.Is(err, ErrOutcomeUnknown):",
		Test: topics, Reason: kafkaReason,
	},
	{
		Rule: "backed: an append is no longer tracked as in flight after its deadline",
		File: "internal/source/backed/core.go",
		Old:  "	if a.state != written && !a.maybeWritten && !a.readBack {",
		New:  "	if true {",
		Test: topics, Reason: kafkaReason,
	},
	{
		Rule: "backed: an append is acknowledged as soon as it is written to Kafka",
		File: "internal/source/backed/core.go",
		Old:  "		c.backoff.Reset()\n",
		New: `		c.backoff.Reset()
		for _, a := range batch {
			c.finish(a, event.Outcome{Streams: []event.StreamOutcome{{FirstRevision: a.Commit.Streams[0].Expect.Revision + 1}}}, nil)
		}
`,
		Test: topics, Reason: kafkaReason,
	},
	{
		Rule: "backed: conditional appends are not serialized",
		File: "internal/source/backed/core.go",
		Old:  "		if l.busy > 0 && !(l.unconditional && a.unconditional) || c.inFlight[a.identity] != nil {",
		New:  "		if c.inFlight[a.identity] != nil {",
		Test: topics, Reason: kafkaReason,
	},
	{
		Rule: "backed: a decision's reply and state are not logged before its event is written",
		File: "internal/source/backed/core.go",
		Old:  "	case a.Commit.HasDecisionData():\n",
		New:  "	case false:\n",
		Test: topics + "/decisions", Reason: kafkaReason,
	},
	{
		Rule: "backed: the state of a decision is used despite an interleaved write",
		File: "internal/shard/build.go",
		Old:  "	if attached.State != nil && attached.Revision == revision {",
		New:  "	if attached.State != nil {",
		Test: "./internal/shard -run TestAttachmentsFollowTheirEvent", Reason: kafkaReason,
	},
	{
		Rule: "backed: attempted IDs expire as early as other IDs",
		File: "internal/shard/validate.go",
		Old:  "same && (expected || t.call.DryRun)",
		New:  "same && expected",
		Test: "./internal/shard -run TestDryRunFindsDuplicatesAfterWindow", Reason: kafkaReason,
	},
}

const (
	kafkaReason = "Kafka is not part of the main simulation and has its own tests"
	producers   = "./internal/connector/kafka/kafkatest -run TestExactlyOnceInOrder -seeds 10000"
	sinks       = "./internal/subscription/sink/kafka -run TestSimulation -seeds 5000"
	topics      = "./internal/source/backed -seeds 5000 -run TestSimulation"
)
