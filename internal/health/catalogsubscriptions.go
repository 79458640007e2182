package health

var subscriptionProblems = section{
	title: "Subscriptions",
	intro: `
Start with ~gesta subscriptions describe NAME~. The following commands never delete events from the log, but they affect
the sink:

- After ~skip~, **the sink never receives the event.** With ~per_commit~, the whole commit is skipped. A table then
  lacks the change, and an entity never receives the command.
- ~restart~ **delivers all retained events after the starting point again,** from all of the subscription's topics. It
  affects all shards unless you pass ~--shard~. Webhooks, consumers and Kafka receive duplicates, and **entities execute
  the commands again**. Undelivered and parked events before that point are skipped. Without ~--yes~, the command only
  counts the events.
- After ~rebuild~, **the table lacks the rows and values of expired or compacted events.**
- ~gesta delete subscription~ **discards the checkpoint and the list of parked events.**`,
	entries: []Definition{{
		code: SubscriptionStopped, Kind: "subscription", Severity: Error,
		meaning: `
The subscription has stopped, and waits for an operator. When it is resumed, it continues from its checkpoint.`,
		remedy: "correct the cause, then run ~gesta subscriptions resume SUBJECT~",
		details: `
What to correct depends on the cause:

- *The webhook responded with a redirect or 410.* Correct the URL.
- *An event kept failing with ~on_error: stop~.* Fix the sink, or **leave the event undelivered** with
  ~gesta subscriptions skip NAME TOPIC/KEY REVISION~.
- *The checkpoint is missing from the sink.* Check that the sink points to the right database. Resuming **delivers all
  retained events again,** starting at the subscription's ~from~.
- *The state is ~ahead~.* **The target may have the only copy of lost events, which a rebuild deletes.** See [Targets
  that are ahead](backup-and-restore.md#targets-that-are-ahead).
- *Custom statements "would be applied twice".* **Emptying the tables loses the data of expired events.** See [Start
  over with custom statements](../reference/subscriptions.md#start-over-with-custom-statements).
- *The table or Kafka topic was dropped or replaced.* Resuming delivers only later events. To write the earlier events
  too, run ~gesta subscriptions restart NAME --from start --yes~. **Expired and compacted events cannot be written
  again.**
- *Retention deleted undelivered events (~trimmed~).* **Those events are lost.**
  ~gesta subscriptions restart NAME --from start --yes~ continues at the first retained event, but
  **[repeats](#subscriptions) what was already delivered** from other topics, shards and lanes. Limit the restart to the
  stopped shards and lanes with ~--shard~ and ~--lane~.
- *A MySQL sink reports "a statement ended the transaction".* Remove the ~COMMIT~ or DDL that the statement runs. Its
  changes may be applied again, so check the tables first.
- *Another producer uses the Kafka transactional ID.* Stop the copy of the cluster that runs the same subscription, or
  pause it there.
- *The node with the SQLite file was removed.* Apply the subscription with the ~node_id~ of a member, or delete it. **A
  new file lacks the data of expired events, and the tables that you created.**`,
	}, {
		code: SubscriptionStalled, Kind: "subscription", Severity: Error,
		meaning: `
Events are waiting and none is delivered: the sink is unreachable, hangs or rejects everything, a secret is missing, or
a group has no consumer. No events are lost or parked. The server retries at least every 30 seconds. If the wait is
normal, set [~expected_delay~](../reference/subscriptions.md#expected-delays).`,
		remedy: "correct the cause, and delivery resumes automatically; see ~gesta subscriptions describe SUBJECT~",
		details: `
1. Check that the sink runs, accepts the credentials, and has any table that you must create yourself (~no_create~).
2. If the error names one event and no other stream has events to deliver, Gesta cannot tell whether the event or the
   sink is at fault. To **leave the event undelivered**, run ~gesta subscriptions skip NAME TOPIC/KEY REVISION~.
3. If an open Kafka transaction blocks a partition, find it with ~kafka-transactions.sh find-hanging~ and end it with
   ~abort~, which **discards its records**. If its ID starts with ~gesta-~, pause and resume that subscription instead.
4. If a Kafka sink cannot acquire its transactional ID, check that ~transaction.state.log.replication.factor~ does not
   exceed the number of brokers.`,
	}, {
		code: SubscriptionBehind, Kind: "subscription", Severity: Warning,
		meaning: `
Delivery advances, but the oldest undelivered event is older than 15 minutes and ~expected_delay~, or consumers keep
delaying a lane in strict order.`,
		remedy:  "speed up the sink or its consumers, or set ~expected_delay~ if the delay is normal",
		details: `To deliver faster, add consumers, or increase ~concurrency~ or a webhook's ~to.http.batch~.`,
	}, {
		code: SubscriptionParked, Kind: "subscription", Severity: Warning,
		meaning: `
The sink repeatedly rejected these events while accepting others. Later events of a parked stream wait.`,
		remedy: "correct the cause, then run ~gesta subscriptions replay SUBJECT~",
		details: `
Alternatively, **leave an event undelivered** with ~gesta subscriptions skip NAME TOPIC/KEY REVISION~.`,
	}, {
		code: SubscriptionSkipping, Kind: "subscription", Severity: Warning,
		meaning: `~on_error: skip~ keeps dropping events.`,
		remedy:  "correct the sink or the events; see ~gesta subscriptions describe SUBJECT~",
		details: `
To deliver the dropped events afterward, run ~gesta subscriptions restart NAME --from POINT --yes~, which also
**[repeats](#subscriptions) the other events after that point**.`,
	}, {
		code: SubscriptionPaused, Kind: "subscription", Severity: Warning,
		meaning: `The subscription is paused.`,
		remedy:  "run ~gesta subscriptions resume SUBJECT~",
	}, {
		code: SubscriptionFilterFailed, Kind: "subscription", Severity: Warning,
		meaning: `In the last hour, ~where~ could not be evaluated for some events, which were not delivered.`,
		remedy: "correct the filter, then restart the subscription from before the skipped events, which delivers all " +
			"later events again",
		details: `
To exclude the events instead, add a test such as ~has(data.total) && data.total > 100~. To deliver them, run
~gesta subscriptions restart NAME --from POINT --yes~, which also **[repeats](#subscriptions) the other events after
that point, including commands to entities**.`,
	}, {
		code: SubscriptionRolledBack, Kind: "subscription", Severity: Warning, Advice: true,
		meaning: `
A subscription with ~with_state~ has delivered states of a higher version than the one it uses now, so its sink may hold
values from a build that was rolled back.`,
		remedy: "run ~gesta subscriptions rebuild SUBJECT~",
		details: `
Only a table can be rebuilt. For another sink, run ~gesta subscriptions restart NAME --from POINT --yes~ with a point
before the deployment, which **[repeats](#subscriptions) the events after it**. The problem also clears when a build
with that version or a higher one attaches.`,
	}, {
		code: SubscriptionKeysMerged, Kind: "subscription", Severity: Warning, Advice: true,
		meaning: `
A table's key column [converts stream keys](../reference/sinks.md#keys-that-a-column-makes-equal), and the delivered
keys are spelled in ways that it can make equal, or the sink does not know the rules of its type. One stream may have
overwritten or deleted the rows of another.`,
		remedy: "store the unconverted key in a text column that compares exactly; then run ~gesta subscriptions " +
			"rebuild SUBJECT~",
		details: `
If the sink knows the rules of the column's type, the problem also clears after a rebuild in which all keys are spelled
alike.`,
	}, {
		code: SubscriptionValueKept, Kind: "subscription", Severity: Warning, Advice: true,
		meaning: `
A state lacks a field, but a sink that [copies states](../reference/sinks.md#copies-of-states) did not clear the field's
column, so rows may hold outdated values. The cause names each column and the reason.`,
		remedy: "if a column is named, declare its field, let it be cleared, or remove it; then run ~gesta " +
			"subscriptions rebuild SUBJECT~",
		details: `
This is expected during a rollout that adds or removes the field. A column can be cleared if it accepts NULL or has a
default. Without a rebuild, each row is corrected by its next event.

The problem clears an hour after the last such delivery, or when the subscription's worker restarts. If the rows were
written by an earlier release or definition that cleared no columns, the problem remains until a rebuild.`,
	}},
}
