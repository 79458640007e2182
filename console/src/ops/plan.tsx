import { request, type Result } from "../api/client";
import { plural } from "../lib/format";
import { members } from "../lib/json";
import { sentence } from "../lib/text";
import { Badge, Notice, TextDiff } from "../ui";
import { Message } from "./parts";

type Response = Result<"/v1/resources", "post">;

/** The effect of an apply or a rollback on one resource. The changed fields are listed as "field: value" lines. */
export type Effect = Response["effects"][number] & { before: string; after: string };

export interface Plan {
  effects: Effect[];
  /** The latest resource version. Passing it as `expect` applies the plan only if nothing has changed since. */
  change: number;
}

const member = (text: string, name: string) => members(text).find((one) => one.name === `"${name}"`)?.text;

/** Sends an apply or a rollback. It reads the changed values as text, so that large numbers are not rounded. */
export async function submit(address: string, body: string, contentType: string): Promise<Plan> {
  const text = await (await request("post", address, body, { headers: { "Content-Type": contentType } })).text();
  const single = member(text, "effect");
  const effects = (single ? [single] : members(member(text, "effects") ?? "[]").map((one) => one.text)).map((effect): Effect => {
    const differences = members(member(effect, "differences") ?? "[]");
    const side = (name: "was" | "now") =>
      differences.flatMap(({ text }) => (member(text, name) === undefined ? [] : `${JSON.parse(member(text, "field") ?? '""') as string}: ${member(text, name)}`)).join("\n");
    return { ...(JSON.parse(effect) as Response["effects"][number]), before: side("was"), after: side("now") };
  });
  return { effects, change: (JSON.parse(text) as Response).change };
}

export const changesNothing = (plan: Plan): boolean => plan.effects.every((effect) => effect.action === "unchanged");

/** Shows what an apply or a rollback would do, or has done. */
export function Effects({ plan, applied }: { plan: Plan; applied?: boolean }) {
  return (
    <ul class="effects">
      {plan.effects.map(({ kind, name, action, before, after, events, notes }) => (
        <li key={`${kind}/${name}`} class="stack">
          <div class="effect-head">
            <span class="truncate">
              <span class="muted">{kind}</span> <strong>{name}</strong>
            </span>
            <Badge tone={action === "unchanged" ? "neutral" : applied ? "ok" : "info"}>{action === "unchanged" ? "Unchanged" : applied ? action.replace(/^./, (first) => first.toUpperCase()) : `Will be ${action}`}</Badge>
          </div>
          {(before || after) && <TextDiff before={before} after={after} />}
          {events > 0 && <p>Up to {plural(events, "event")} will be delivered.</p>}
          {notes.map((note) => (
            <Notice key={note} tone="info">
              <Message text={sentence(note)} />
            </Notice>
          ))}
        </li>
      ))}
    </ul>
  );
}
