// Markers for streams whose events or actions are not being delivered.

import { CirclePause } from "lucide";
import { useGet } from "../api/hooks";
import { formatNumber } from "../lib/format";
import { hrefWith } from "../lib/router";
import { sentence, visible } from "../lib/text";
import { flowLink, summarizeSubscriptions, type Held } from "../ops/model";
import { Message } from "../ops/parts";
import { slow, useIfObserver } from "../ops/queries";
import { Badge, LinkButton, Notice } from "../ui";
import type { StreamId } from "./events";

export type HeldEvent = Held & { subscription: string };

/** Returns a topic's parked and failing events, parked ones first. Without the observe permission, there are none. */
export function useHeld(topic: string): HeldEvent[] {
  const lanes = useGet("/v1/subscriptions", useIfObserver(), slow).data?.lanes ?? [];
  return summarizeSubscriptions(lanes, [], 0)
    .flatMap(({ name, held }) => held.filter((event) => event.topic === topic).map((event) => ({ ...event, subscription: name })))
    .sort((a, b) => Number(b.parked) - Number(a.parked));
}

/** With `compact`, only the icon is visible. */
export function HeldBadge({ held, compact }: { held: HeldEvent | undefined; compact?: boolean }) {
  if (!held) return null;
  const label = held.parked ? "Parked" : "Failing";
  return (
    <span class={compact ? "held" : undefined} title={`${label} at revision ${held.revision} in subscription ${held.subscription}`}>
      <Badge tone="warning" icon={held.parked ? CirclePause : undefined}>
        {compact ? <span class="visually-hidden">{label} </span> : label}
      </Badge>
    </span>
  );
}

const maxNotices = 3;

/** Explains what is held up in a stream: its events in `held` and, for an entity, the actions that it has sent. */
export function HeldNotices({ stream, held, entity }: { stream: StreamId; held: HeldEvent[]; entity: boolean }) {
  const actions = useGet("/v1/actions", entity ? { kind: stream.topic, key: stream.key } : null, slow).data?.actions ?? [];
  const notices = [
    ...held.map(({ subscription, revision, parked, alone, reason }) => ({
      subscription,
      reason,
      text: (
        <>
          Subscription <strong>{subscription}</strong> {parked ? "has parked" : "is retrying"} <a href={hrefWith({ rev: revision })}>revision {formatNumber(revision)}</a>
          {alone ? "." : ", and the later events of this stream wait for it."}
        </>
      ),
    })),
    ...actions.flatMap(({ state, command, reason }) =>
      state === "parked" && command ? [{ subscription: `@actions.${command.kind}`, reason, text: <>The action {visible(command.name)} to {command.kind} is parked.</> }] : [],
    ),
  ];
  return (
    <>
      {notices.slice(0, maxNotices).map(({ subscription, reason, text }, index) => (
        <Notice key={index} tone="warning" action={<LinkButton href={flowLink("subscription", subscription)}>Details</LinkButton>}>
          {text} {reason && <Message text={sentence(reason.length > 200 ? `${reason.slice(0, 200)}…` : reason)} />}
        </Notice>
      ))}
      {notices.length > maxNotices && <p class="label">{formatNumber(notices.length - maxNotices)} more deliveries of this stream are parked or failing.</p>}
    </>
  );
}
