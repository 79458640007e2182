package health

var entityProblems = section{
	title: "Entities, actions and timers",
	entries: []Definition{{
		code: CommandsFailing, Kind: "entity", Severity: Error,
		meaning: `
Commands or state queries of the entity kind keep failing, because its handler is absent, fails or is too slow. The
problem is only a warning while most commands succeed.`,
		remedy:  "start a handler for ~SUBJECT~, or see its log and correct it or roll it back",
		details: `A kind without a topic is not reported, because a caller may have misspelled its name.`,
	}, {
		code: SnapshotsFailing, Kind: "entity", Severity: Warning, Advice: true,
		meaning: `
The kind's states are too large or have an undeclared version, so loading an entity replays more events each time.`,
		remedy: "see the node's log; make the state smaller, or raise ~limits.state_bytes~",
		details: `
The problem reports the entity that most recently exceeded the limit. It ends when that entity's state fits or the
entity is deleted, and at the latest a day after the last skipped snapshot.

A subscription with ~with_state~ needs the state after each event, so the entity's deliveries stay blocked even after
its state has shrunk. Raise ~limits.state_bytes~ on every node, and ~limits.commit_bytes~ if that is lower.
Alternatively, run ~gesta subscriptions skip~ for each event whose state is too large.`,
	}, {
		code: HandlerFailing, Kind: "entity", Severity: Error,
		meaning: `
A handler's [circuit breaker](../concepts/entities-and-snapshots.md) is open, so commands fail with ~unavailable~ and
write nothing. ~gesta status~ shows the last error to a caller who may read the kind, unless there has been an erasure
since the error.`,
		remedy: "see the handler's log, and correct it or roll it back",
		details: `
Also check whether the handler hangs or is unreachable. The server retries the handler at least every 30 seconds.`,
	}, {
		code: NoFittingBuild, Kind: "entity", Severity: Error,
		meaning: `A view or subscription waits for its ~state_version~, which no attached build writes.`,
		remedy:  "start a build of ~SUBJECT~ that writes the state version",
		details: `If that version has been retired, change ~state_version~ or delete the resource.`,
	}, {
		code: StaleSnapshots, Kind: "entity", Severity: Warning,
		meaning: `
A [snapshot check](../reference/entities.md#snapshot-checks) or ~gesta views rebuild~ folded an entity's events, and the
result differs from a snapshot or from a state that a view received. Commands still start from the stale snapshots, and
~gesta entities verify KIND~ lists the affected entities.`,
		remedy: "check that ~decide~ does not modify the state, increase the state version of ~SUBJECT~, deploy that " +
			"build, and then run ~gesta subscriptions rebuild~ for each table that stores its states",
		details: `
There are three possible causes:

- ~decide~ has [modified the state](../reference/entities.md#changes-to-the-state-in-decide). Move that change to ~fold~
  first.
- ~fold~, a migration or the state's type has changed within one state version.
- An ~old_states~ function caused the difference, and has since been changed or removed.

Do not convert the stale snapshots with ~old_states~. Update ~state_version~ in the views that set it. If you restore
the old ~fold~ instead, rebuild the views.`,
	}, {
		code: OldStatesDiffer, Kind: "entity", Severity: Warning, Advice: true,
		meaning: `
A [snapshot check](../reference/entities.md#snapshot-checks) found that a snapshot, after its conversion by
~old_states~, differs from the fold of the entity's events. For example, the conversion may leave a new field unknown.
Commands start from the converted state, whereas rebuilt views and past states may use the fold.`,
		remedy: "if the difference is not intended, increase the state version of ~SUBJECT~ without ~old_states~",
	}, {
		code: ExpressionMismatch, Kind: "topic", Severity: Warning, Advice: true,
		meaning: `
A view, subscription, derived topic, constraint or ownership [conflicts with the declared
types](../reference/expressions.md#type-checks) of a topic, as after a field was renamed. A constraint may then accept
duplicates, and an erasure may miss streams.`,
		remedy:  "correct the resources; ~gesta apply --dry-run~ lists the findings of each, with their remedies",
		details: `This is advice, because the conflict may be a deliberate step of a deployment.`,
	}, {
		code: CommandFieldDropped, Kind: "entity", Severity: Warning, Advice: true,
		meaning: `
A command was decided by a build that does not declare one of its [fields](../reference/entities.md#command-fields),
because no suitable build does.`,
		remedy: "deploy a build that declares the field, or stop sending it; set the kind option ~strict~ to make " +
			"such commands fail",
		details: `
Check the events that were stored without the field. The problem clears 10 minutes after the last such command.`,
	}, {
		code: EventFieldIgnored, Kind: "entity", Severity: Warning, Advice: true,
		meaning: `
Two attached builds declare different [fields](../reference/entities.md#event-fields) for one version of an event, so
one build ignores data that the other may write. The problem clears when the old build has left, and is harmless if
~fold~ does not use the field. If ~fold~ does use it, the old build computes wrong states and may store them as
snapshots.`,
		remedy: "if ~fold~ uses the field, add a version of the event instead of changing it, and increase the state " +
			"version",
		details: `
Finish the deployment before you increase the state version. See [Change an event](../guides/change-an-event.md).`,
	}, {
		code: RollbackLimited, Kind: "entity", Severity: Warning, Advice: true,
		meaning: `
An attached build cannot read some stored events, or some events or
[values](../reference/declared-types.md#changes-to-a-type) that another attached build may write. This is expected
during a rollout that adds an event or a value, and clears when the old build has left.`,
		remedy: "once an entity has such an event, the queries of a build that cannot read it may omit its rows; keep " +
			"a build attached that reads these events, and deploy a build that reads an event before one that " +
			"writes it",
		details: `
Once such an event is stored, a full rollback needs
[~allow_unreadable~](../reference/entities.md#builds-that-cannot-read-an-event), and the entities that have the event
fail. **The old build's queries may also omit those entities,** even while the new build is attached: their values in
its views of states are NULL, so a filter or a join drops them, with the warning ~row_errors~. To avoid both, deploy
[readers first](../guides/deployments.md#readers-first).`,
	}, {
		code: CommandsMissing, Kind: "entity", Severity: Warning,
		meaning: `
Pending timers or actions use a command that no attached build declares, so they will be [parked](#actions_parked).`,
		remedy: "deploy a build that declares the commands, or end them with ~gesta timers cancel~ and ~gesta actions " +
			"abandon~, after which they never run",
		details: `
**Canceled and abandoned commands are lost,** and an entity is not notified of a canceled timer. The problem clears
within a minute of either remedy.`,
	}, {
		code: ActionsStalled, Kind: "entity", Severity: Error,
		meaning: `
[Commands from other entities](../guides/actions-and-timers.md) to the kind are not delivered, or wait for more than a
minute. None is lost, but they block retention on the sender's shard.`,
		remedy: "attach a working handler for ~SUBJECT~; see ~gesta actions list~",
		details: `
1. Start a handler if the kind has none, or add processes if it is too slow.
2. If 1,000 actions from one shard are failing, see [actions_parked](#actions_parked).
3. If the backlog keeps growing, look for a loop in ~gesta actions list~, and stop it with
   ~gesta subscriptions pause @actions.KIND~.`,
	}, {
		code: ActionsParked, Kind: "entity", Severity: Error,
		meaning: `
The handler repeatedly failed on a command. Later commands from the same sender to the same target wait.
~gesta actions list~ shows the errors.`,
		remedy: "correct the cause, then replay or abandon the actions; see ~gesta actions list~",
		details: `
- To retry the command, fix the handler and run ~gesta subscriptions replay @actions.KIND~. A replay also continues a
  chain of actions that has reached the [hop limit](../reference/actions.md#limits), which the code ~action_hops~
  indicates.
- To give up, run ~gesta actions abandon KIND/KEY ID~. **The target then never receives the command.** The sender's
  events remain, so only an ~on_failure~ command can compensate for them. ~gesta actions abandon KIND --all --parked~
  abandons the parked actions of all senders of a kind.`,
	}, {
		code: ActionsPaused, Kind: "entity", Severity: Warning,
		meaning: `The delivery of actions to the kind is paused.`,
		remedy:  "resume the kind's subscription; see ~gesta subscriptions list~",
		details: `Run ~gesta subscriptions resume @actions.KIND~.`,
	}, {
		code: TimersStalled, Kind: "shard", Severity: Error,
		meaning: `The shard's leader cannot fire timers or write their checkpoint, or is working through a backlog.`,
		remedy:  "correct the cause; overdue timers then fire",
		details: `
If ~gesta_timers_overdue_seconds~ falls, wait. ~gesta timers list --due-within 0s~ lists the overdue timers.`,
	}, {
		code: TimersPaused, Kind: "cluster", Severity: Warning,
		meaning: `Timers were paused, or a leader's clock [jumped forward](../reference/actions.md#clocks).`,
		remedy:  "run ~gesta timers resume~",
		details: `
Before you resume, correct the clocks. Then review ~gesta timers list --due-within 0s~, and cancel the timers that must
not fire (~--all~ selects many), because all overdue timers fire at once. **A canceled timer cannot be restored, and its
entity is not notified.**`,
	}},
}

var viewProblems = section{
	title: "Schemas and views",
	entries: []Definition{{
		code: SchemaViolated, Kind: "schema", Severity: Warning,
		meaning: `
In the last hour, invalid events were written or rejected. ~gesta schemas describe NAME~ shows the fields. The subject
~(none)~ stands for event types without a schema.`,
		remedy: "correct the producer or the schema; see ~gesta schemas list~",
	}, {
		code: UniqueViolated, Kind: "unique", Severity: Warning,
		meaning: `Existing entities share a [unique value](../guides/unique-values.md).`,
		remedy:  "change, delete or erase the entities that ~gesta unique describe SUBJECT~ lists",
		details: `One entity of each group can keep its value.`,
	}, {
		code: UniqueStalled, Kind: "unique", Severity: Error,
		meaning: `The constraint has not recorded the values of some entities, so other entities could claim them.`,
		remedy:  "start a handler, or correct the constraint or the entities; see ~gesta unique describe SUBJECT~",
		details: `The constraint then resumes recording the values automatically.`,
	}, {
		code: ViewCorrupt, Kind: "node", Severity: Warning, Advice: true,
		meaning: `
The node found [corruption in the files of its views](corruption.md#views), deleted them, and started to rebuild all
views from the log.`,
		remedy:  "check the disk of node ~SUBJECT~; ~gesta views list~ shows the progress of the rebuild",
		details: `A view of states needs a handler. The problem ends after 24 hours, or when the node restarts.`,
	}, {
		code: ViewStopped, Kind: "view", Severity: Error,
		meaning: `The node cannot compute the view from its definition.`,
		remedy:  "correct the view's definition and apply it again",
		details: `If the definition is correct, upgrade the node.`,
	}, {
		code: ViewStalled, Kind: "view", Severity: Error,
		meaning: `
A node does not advance the view, usually because its disk is full or it cannot read a shard.
~gesta views describe NAME~ shows each node's progress.`,
		remedy: "correct the cause; the view resumes automatically",
	}, {
		code: ViewWarning, Kind: "view", Severity: Warning,
		meaning: `Values do not fit their columns, or a field never occurs.`,
		remedy:  "correct the view's definition or the data; see ~gesta views describe SUBJECT~",
		details: `
If the cause names [state versions](../reference/sql.md#state-versions), finish the deployment or set ~state_version~.

If ~where~ failed for some events, the view still counts them after they are deleted, erased or expired. Run
~gesta views rebuild NAME~ to count again.`,
	}},
}
