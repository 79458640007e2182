import { RotateCw, SearchX, SkipForward } from "lucide";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { get, send } from "../api/client";
import { useAction, useQuery } from "../api/hooks";
import { useGesta } from "../api/session";
import { formatDuration, formatNumber, formatRate, plural } from "../lib/format";
import { streamLink } from "../lib/router";
import { keyLabel } from "../lib/text";
import { Async, Badge, Button, Command, Empty, ErrorNotice, Facts, LongText, Notice, SidePanel, Table, TextView, Time } from "../ui";
import { FailingActions } from "./actions";
import { DefinitionLink, PauseButton, topicLinks, usePause, type PanelProps } from "./flowparts";
import { actionTarget, heldId, needsAttention, stateHealth, sum, summarizeSubscriptions, typeName, type Held, type Subscription } from "./model";
import { Confirm, Message, Section, Status } from "./parts";
import { diagnose } from "./diagnosis";
import { live } from "./queries";
import { explainFailure } from "./wiretext";

const pageSize = 20;

/** A replay or a skip that the server has accepted. */
interface Request {
  verb: "Replayed" | "Skipped";
  events: Held[];
  time: number;
}

const eventLabel = (event: Held) => `${event.topic}/${keyLabel(event.key)} #${event.revision}`;

export function SubscriptionPanel({ name, flows, onClose }: PanelProps) {
  // Only a request for one subscription returns the target's own messages.
  const query = useQuery(`subscription ${name}`, async (signal) => ({ started: Date.now(), ...(await get("/v1/subscriptions", { name }, { signal })) }), live);
  const definitions = flows.data?.subscriptions.flatMap((one) => one.definition ?? []);
  const [subscription] = query.data && (definitions || flows.error) ? summarizeSubscriptions(query.data.lanes, definitions ?? [], Date.now(), flows.data?.problems) : [];
  const refresh = () => (query.refresh(), flows.refresh());

  const [request, setRequest] = useState<Request>();
  const [skipping, setSkipping] = useState<Held>();
  const [abandoned, setAbandoned] = useState(false);
  const pause = usePause("subscription", name, refresh);
  const accepted = (verb: Request["verb"], events: Held[]) => {
    pause.reset();
    setAbandoned(false);
    setRequest({ verb, events, time: Date.now() });
    refresh();
  };
  const replay = useAction(async (_, only: Held | undefined) => {
    setRequest(undefined);
    await send("post", "/v1/subscriptions/{name}/replay", { name }, only ? { topic: only.topic, key: only.key, revision: only.alone ? only.revision : 0 } : {});
    accepted("Replayed", only ? [only] : (subscription?.held ?? []));
  });

  const needs = { action: "operate", subscription: name } as const;
  const halted = ["paused", "stopped", "ahead"].includes(subscription?.state ?? "") && "Resume the subscription first.";
  const listed = new Set(subscription?.lanes.flatMap((lane) => lane.held.map(heldId)));
  const controls = (event: Held) => (
    <>
      {listed.has(heldId(event)) && (
        <Button icon={RotateCw} needs={needs} disabled={halted || replay.pending} onClick={() => replay.run(event)}>
          Replay
        </Button>
      )}
      <Button icon={SkipForward} needs={needs} disabled={halted} onClick={() => setSkipping(event)}>
        Skip…
      </Button>
    </>
  );

  return (
    <SidePanel
      title={name}
      onClose={onClose}
      meta={
        subscription && (
          <>
            <Status health={subscription.health} />
            <span>Subscription · {typeName(subscription)}</span>
          </>
        )
      }
      footer={
        subscription && (
          <>
            {(subscription.held.length > 0 || subscription.state === "retrying") && !halted && (
              <Button variant="primary" icon={RotateCw} needs={needs} busy={replay.pending} onClick={() => replay.run(undefined)}>
                {subscription.parked > 0 ? "Replay all" : "Retry now"}
              </Button>
            )}
            <PauseButton flow={subscription} action={pause} onRun={() => (setRequest(undefined), replay.reset())} />
            <DefinitionLink flow={subscription} />
          </>
        )
      }
    >
      <ErrorNotice error={replay.error ?? pause.error} />
      {pause.result && <Notice tone="ok">{pause.result}</Notice>}
      {abandoned && <Notice tone="ok">Abandoned the action.</Notice>}
      {request && subscription && <Outcome request={request} subscription={subscription} current={(query.data?.started ?? 0) >= request.time} />}
      {query.error?.code === "not_found" ? (
        <Empty icon={SearchX} title="No such subscription" />
      ) : (
        <Async query={query}>{() => subscription && <Details subscription={subscription} controls={controls} onAbandoned={() => (setRequest(undefined), setAbandoned(true), refresh())} />}</Async>
      )}
      {skipping && <Skip name={name} event={skipping} onSkipped={() => (replay.reset(), accepted("Skipped", [skipping]))} onClose={() => setSkipping(undefined)} />}
    </SidePanel>
  );
}

/** Reports the result of a request from the status that was read after it, instead of assuming that it worked. */
function Outcome({ request: { verb, events }, subscription, current }: { request: Request; subscription: Subscription; current: boolean }) {
  const noun = actionTarget(subscription.name) ? "action" : "event";
  const requested = new Set(events.map(heldId));
  const remaining = subscription.held.filter((event) => requested.has(heldId(event)));
  const failed = remaining.filter((event) => event.since !== null); // a replay clears this time, and a failure sets it
  const done = events.length > 0 ? `${verb} ${plural(events.length, noun)}.` : "Requested a retry.";
  const unresolved = events.length > 0 ? remaining.length > 0 : subscription.state !== "running";

  if (current && failed.length > 0 && verb === "Replayed") return <Notice tone="error">{`${done} ${events.length === 1 ? "It" : formatNumber(failed.length)} failed again.`}</Notice>;
  if (!current || unresolved || subscription.lag === undefined) return <Notice tone="info">{done} Waiting for delivery to continue…</Notice>;
  const left = subscription.held.length;
  return <Notice tone="ok">{`${done} ${left === 0 ? `No ${noun}s are` : `${plural(left, `other ${noun}`)} ${left === 1 ? "is" : "are"} still`} parked or failing.`}</Notice>;
}

function advice({ name, parked, held }: Subscription): string {
  if (held.length === 0) return "";
  if (actionTarget(name)) return "Fix the handler and then replay, or abandon an action that can never succeed.";
  const waiting = held.some((event) => !event.alone) ? "Later events of the same stream wait until you do." : "";
  return parked > 0 ? `Fix the cause and then replay, or skip an event that can never be delivered. ${waiting}` : "Delivery continues when the target accepts the event. Skip an event that can never be delivered.";
}

interface DetailsProps {
  subscription: Subscription;
  controls: (event: Held) => ComponentChildren;
  onAbandoned: () => void;
}

function Details({ subscription, controls, onAbandoned }: DetailsProps) {
  const { name, lanes, held, parked, health, definition, lag, lagSeconds, reason } = subscription;
  const [limit, setLimit] = useState(pageSize);
  const diagnosis = diagnose(subscription);
  const count = (value: (lane: (typeof lanes)[number]) => number) => formatNumber(lag === undefined ? undefined : sum(lanes, value));
  const unanswered = lanes.find((lane) => lane.unanswered > 0);
  const lastError = lanes.find((lane) => lane.last_error)?.last_error;
  const target = actionTarget(name);
  return (
    <>
      {diagnosis && (
        <Notice tone={needsAttention(health) ? health.tone : "info"}>
          <strong>
            <Message text={diagnosis} />
          </strong>
          <p>
            <Message text={advice(subscription)} />
          </p>
        </Notice>
      )}
      {lanes.some((lane) => lane.policy_held) && <Notice tone="info">The on_error policy is suspended, so failing events are retried indefinitely.</Notice>}
      {held.length > 0 && target && <FailingActions target={target} onAbandoned={onAbandoned} />}
      {held.length > 0 && !target && (
        <Section title={`${parked === held.length ? "Parked" : parked === 0 ? "Failing" : "Parked and failing"} events`}>
          <ul class="cards">
            {held.slice(0, limit).map((event) => (
              <HeldEvent key={heldId(event)} event={event} sinkType={definition?.type}>
                {controls(event)}
              </HeldEvent>
            ))}
          </ul>
          {held.length > limit && <Button onClick={() => setLimit(limit + 5 * pageSize)}>Show more ({formatNumber(held.length - limit)} left)</Button>}
        </Section>
      )}
      {held.length === 0 && lastError && subscription.state !== "running" && (
        <Section title="Last error">
          <TextView text={reason.includes(lastError) ? reason : lastError} />
        </Section>
      )}
      {unanswered && (
        <Section title="Filter errors">
          <p>The filter could not be evaluated for {plural(sum(lanes, (lane) => lane.unanswered), "event")}, which the subscription skipped.</p>
          <TextView text={unanswered.last_unanswered} />
        </Section>
      )}
      <Section title="Delivery">
        <Facts
          facts={[
            ["Reads", topicLinks(definition, "input")],
            ["Sends commands to", topicLinks(definition, "output")],
            ["Lag", lag === undefined ? formatNumber(lag) : plural(lag, "event") + (lagSeconds >= 1 ? `, oldest ${formatDuration(Math.floor(lagSeconds))}` : "")],
            ["Rate", formatRate(subscription.rate)],
            ["Delivered", count((lane) => lane.delivered)],
            ["Failed attempts", count((lane) => lane.failures)],
            !target && ["Skipped", count((lane) => lane.skipped)],
          ]}
        />
        <p class="label">Lag excludes parked streams. Counts restart with each leader.</p>
      </Section>
      {lanes.length > 1 && (
        <Section title="Lanes">
          <Table
            label="Lanes"
            rows={lanes}
            rowKey={(lane) => `${lane.shard} ${lane.lane}`}
            columns={[
              { title: "Shard", numeric: true, cell: (lane) => lane.shard },
              { title: "Lane", numeric: true, cell: (lane) => lane.lane },
              { title: "Status", grow: true, cell: (lane) => <Status health={stateHealth(lane.state)} /> },
              { title: "Lag", numeric: true, cell: (lane) => formatNumber(lane.position ? lane.lag : undefined) },
            ]}
          />
        </Section>
      )}
    </>
  );
}

function HeldEvent({ event, sinkType, children }: { event: Held; sinkType?: string; children: ComponentChildren }) {
  const { summary, response } = explainFailure(event.reason, sinkType);
  return (
    <li>
      <div class="card-head">
        <a class="mono truncate" href={streamLink(event.topic, event.key, event.revision)}>
          {eventLabel(event)}
        </a>
        <Badge tone="warning">{event.parked ? "Parked" : "Retrying"}</Badge>
      </div>
      <p>
        <Message text={summary} />
      </p>
      {response && (
        <code class="card-quote">
          <LongText text={response} />
        </code>
      )}
      <div class="card-foot">
        <span class="label">
          {event.tries > 0 && `${plural(event.tries, "attempt")} since `}
          {event.tries > 0 && <Time value={event.since} />}
        </span>
        {children}
      </div>
    </li>
  );
}

function Skip({ name, event, onSkipped, onClose }: { name: string; event: Held; onSkipped: () => void; onClose: () => void }) {
  const gesta = useGesta();
  const { topic, key, revision } = event;
  const action = useAction(async () => {
    await send("post", "/v1/subscriptions/{name}/skip", { name }, { topic, key, revision });
    onSkipped();
  });
  return (
    <Confirm title="Skip event" verb="Skip event" danger action={action} onClose={onClose}>
      <p class="wrap">
        The subscription <strong>{name}</strong> will not deliver <code>{eventLabel(event)}</code>, and will continue with the stream's next event. The event stays in the log.
      </p>
      <Command gesta={gesta("subscriptions skip", [name, `${topic}/${key}`, String(revision)])} />
    </Confirm>
  );
}
