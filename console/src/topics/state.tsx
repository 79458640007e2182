import { Eraser, Unplug } from "lucide";
import { useMemo } from "preact/hooks";
import { useQuery } from "../api/hooks";
import { changes } from "../lib/diff";
import { formatNumber } from "../lib/format";
import { compact } from "../lib/json";
import { hrefWith, navigate, useRoute } from "../lib/router";
import { sentence, visible } from "../lib/text";
import { Async, Empty, JsonDiff, LinkButton, Loading, Notice, Panel, Segmented, TextView } from "../ui";
import { PayloadView } from "./details";
import { payloadOf, type StreamId } from "./events";
import { readStates, type History, type State } from "./history";

/** Returns a state as JSON text, or undefined if it is unavailable or not JSON. */
export function stateJson(state: State | undefined): string | undefined {
  const payload = state?.state && payloadOf(state.state);
  return payload?.kind === "json" ? payload.text : undefined;
}

/** Reports whether the entity did not exist before a revision. */
const isNew = (revision: number, before: State | undefined) => revision === 1 || before?.origin === "deleted";

const brief = (json: string) => (json[0] === "[" ? "[…]" : json[0] === "{" ? "{…}" : visible(json.slice(0, 40)));

/** Summarizes in one line how an event changed the state. If that is unknown, it shows `fallback`. */
export function ChangeSummary({ revision, history, fallback }: { revision: number; history: History; fallback: string }) {
  const [before, after] = [history.state(revision - 1), history.state(revision)];
  const list = useMemo(() => {
    const comparable = stateJson(after) !== undefined && (stateJson(before) !== undefined || isNew(revision, before));
    return comparable ? changes(stateJson(before), stateJson(after)) : undefined;
  }, [before, after]);
  if (after?.origin === "deleted") return <span class="muted">Deleted</span>;
  if (!list) return <span class="muted">{fallback}</span>;
  if (list.length === 0) return <span class="muted">No change</span>;
  return list.slice(0, 6).map((change) => {
    const whole = change.before && change.after && brief(change.before) === brief(change.after);
    return (
      <span key={change.path} class="change" title={visible(`${change.path}: ${change.after?.slice(0, 500) ?? "removed"}`)}>
        <span class="muted">{visible(change.path)} </span>
        {whole ? "changed" : `${change.before ? `${brief(change.before)} → ` : ""}${change.after ? brief(change.after) : "removed"}`}{" "}
      </span>
    );
  });
}

const modes = [
  ["changes", "Changes"],
  ["full", "Full"],
  ["raw", "Raw"],
] as const;

type Mode = (typeof modes)[number][0];

export function StatePanel({ stream, revision, history }: { stream: StreamId; revision: number; history: History }) {
  const chosen = useRoute().query.get("state");
  const mode = modes.find(([name]) => name === chosen)?.[0] ?? "changes";
  const [before, after] = [history.state(revision - 1), history.state(revision)];
  const cached = after && (before ?? revision === 1);
  const pair = useQuery(!cached && history.loaded(revision) ? String(revision) : null, async (signal) => {
    const one = async (at: number) => (at > 0 ? (await readStates(stream, at, at, signal))[0] : undefined);
    return Promise.all([one(revision - 1), one(revision)]);
  });
  const setMode = (name: Mode) => navigate(hrefWith({ state: name === "changes" ? undefined : name }), { replace: true });
  // By default, a snapshot is stored every 100 revisions.
  const snapshot = Array.from({ length: 100 }, (_, back) => history.state(revision - back)).find((state) => state?.origin === "snapshot")?.revision;
  return (
    <Panel flush class="state" title={`State after #${formatNumber(revision)}`} meta={snapshot === revision && "snapshot"} actions={<Segmented label="State view" value={mode} options={modes} onChange={setMode} />}>
      {cached ? (
        <StateView before={before} after={after} mode={mode} snapshot={snapshot} />
      ) : history.loaded(revision) ? (
        <Async query={pair}>{([older, newer]) => newer && <StateView before={older} after={newer} mode={mode} snapshot={snapshot} />}</Async>
      ) : (
        <Loading />
      )}
    </Panel>
  );
}

/** `snapshot` is the nearest earlier revision whose state is available without a handler. */
function StateView({ before, after, mode, snapshot }: { before?: State; after: State; mode: Mode; snapshot?: number }) {
  if (after.origin === "deleted") return <Empty icon={Eraser} title="This event deleted the entity" />;
  if (!after.state) {
    return (
      <Empty icon={Unplug} title="The state at this revision is unavailable">
        <p>{sentence(visible(after.reason ?? "It requires an attached handler"))}</p>
        {snapshot && <LinkButton href={hrefWith({ rev: snapshot })}>Show the snapshot at #{formatNumber(snapshot)}</LinkButton>}
      </Empty>
    );
  }
  const json = stateJson(after);
  if (json === undefined) return <PayloadView payload={payloadOf(after.state)} />;
  if (mode === "raw") return <TextView text={compact(json)} />; // the server indents its responses
  const previous = stateJson(before);
  if (previous === undefined && !isNew(after.revision, before)) {
    return (
      <>
        <Notice tone="info">The previous state is unavailable, so changes are not highlighted.</Notice>
        <PayloadView payload={payloadOf(after.state)} />
      </>
    );
  }
  return <JsonDiff before={previous} after={json} collapse={mode === "changes"} />;
}
