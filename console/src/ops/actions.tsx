import { AlarmClock, Ban } from "lucide";
import { useEffect, useState } from "preact/hooks";
import { get, request, url, type Result } from "../api/client";
import { useAction, useClock, useGet, useQuery } from "../api/hooks";
import { useGesta } from "../api/session";
import { formatDuration, formatTime, plural } from "../lib/format";
import { streamLink } from "../lib/router";
import { keyLabel, sentence, visible } from "../lib/text";
import { Async, Badge, Button, Command } from "../ui";
import { Confirm, Message, Section } from "./parts";
import { live, slow } from "./queries";

type PendingAction = Result<"/v1/actions">["actions"][number];

const maxListed = 20;

function EntityLink({ entity: { kind, key } }: { entity: { kind: string; key: string } }) {
  return <a class="mono" href={streamLink(kind, key)}>{`${kind}/${keyLabel(key)}`}</a>;
}

/** Lists an entity's pending timers, if it has any. It reloads them when the stream's head changes. */
export function PendingTimers({ kind, entityKey, head }: { kind: string; entityKey: string; head: number }) {
  const query = useQuery(JSON.stringify([kind, entityKey]), (signal) => get("/v1/timers", { kind, key: entityKey, limit: maxListed }, { signal }), slow);
  useEffect(() => void (query.data && query.refresh()), [head]);
  useClock();
  const { data, updated = 0 } = query;
  if (!data?.timers.length) return null;
  // The timers' clock differs from the browser's if a test has advanced it.
  const now = Date.parse(data.now ?? "") + Date.now() - updated;
  return (
    <section class="timers" aria-label="Pending timers" tabIndex={0}>
      <Badge tone={data.paused ? "warning" : "info"} icon={AlarmClock}>
        {`${data.truncated ? "More than " : ""}${plural(data.timers.length, "pending timer")}${data.paused ? " (timers are paused)" : ""}`}
      </Badge>
      <ul>
        {data.timers.map(({ name, due, command }, index) => {
          const seconds = Math.round((Date.parse(due ?? "") - now) / 1000);
          return (
            <li key={index} title={formatTime(due, "full")}>
              {name && <strong>{visible(name)}: </strong>}
              <code>{visible(command?.name ?? "")}</code>
              {command && (command.kind !== kind || command.key !== entityKey) && (
                <>
                  {" to "}
                  <EntityLink entity={command} />
                </>
              )}
              <span class="muted">{seconds >= 0 ? ` in ${formatDuration(seconds)}` : `, overdue by ${formatDuration(-seconds)}`}</span>
            </li>
          );
        })}
      </ul>
    </section>
  );
}

/** Lists the failing actions for an entity kind. An action cannot be skipped, because it must have exactly one outcome. */
export function FailingActions({ target, onAbandoned }: { target: string; onAbandoned: () => void }) {
  const query = useGet("/v1/actions", {}, live);
  const [abandoning, setAbandoning] = useState<PendingAction>();
  const list = (actions: PendingAction[]) => (
    <ul class="cards">
      {actions.slice(0, maxListed).map((action) => (
        <li key={action.id}>
          <div class="card-head">
            <span class="truncate">
              <code>{visible(action.command?.name ?? "")}</code> to {action.command && <EntityLink entity={action.command} />}
            </span>
            <Badge tone="warning">{action.state === "parked" ? "Parked" : "Retrying"}</Badge>
          </div>
          <p>
            <Message text={sentence(action.reason)} />
          </p>
          <div class="card-foot">
            <span class="label">
              Sent by <EntityLink entity={action} />
            </span>
            <Button icon={Ban} needs={{ action: "operate", anyTopic: true }} onClick={() => setAbandoning(action)}>
              Abandon…
            </Button>
          </div>
        </li>
      ))}
    </ul>
  );
  return (
    <Section title="Failing actions">
      <Async query={query} rows={2}>
        {(data) => {
          const failing = data.actions.filter(({ command, state }) => command?.kind === target && (state === "parked" || state === "retrying"));
          return failing.length > 0 && list(failing);
        }}
      </Async>
      <p class="label">
        Only the oldest actions are listed, and only if you may read their sender. For more, run <code>gesta actions list</code>.
      </p>
      {abandoning && <Abandon action={abandoning} onAbandoned={() => (query.refresh(), onAbandoned())} onClose={() => setAbandoning(undefined)} />}
    </Section>
  );
}

function Abandon({ action: { id, kind, key, command }, onAbandoned, onClose }: { action: PendingAction; onAbandoned: () => void; onClose: () => void }) {
  const gesta = useGesta();
  // The key is a query parameter, because a path cannot hold every key.
  const abandon = useAction(() => request("post", url("/v1/actions/{kind}/-/abandon", { kind, key }), JSON.stringify({ id })).then(onAbandoned));
  return (
    <Confirm title="Abandon action" verb="Abandon action" danger action={abandon} onClose={onClose}>
      <p class="wrap">
        The command <code>{visible(command?.name ?? "")}</code> will never be delivered.{" "}
        {command?.on_failure ? `Its sender receives the command ${visible(command.on_failure)} instead.` : "Its sender is not notified."}
      </p>
      <Command gesta={gesta("actions abandon", [`${kind}/${key}`, id])} />
    </Confirm>
  );
}
