import { Download, Eraser } from "lucide";
import { useState } from "preact/hooks";
import { ApiError } from "../api/client";
import { useAction, useQuery, type Loaded } from "../api/hooks";
import { formatBytes, formatNumber } from "../lib/format";
import { correlationLink, hrefWith, topicLink, useRoute } from "../lib/router";
import { keyLabel, visible } from "../lib/text";
import { Async, Button, CopyButton, Empty, ErrorNotice, Facts, JsonView, Notice, Segmented, Tabs, TextView, Time } from "../ui";
import { callerLabel, decodeBase64, eventIdentity, hexBytes, payloadOf, readEvent, type Payload, type RecordedEvent, type StreamId } from "./events";
import { Related } from "./related";

/** Larger data is loaded only on request. */
const detailBytes = 64 * 1024;

/** Loads an event. The data is null if the stream does not have it. */
export function useEvent(stream: StreamId, revision: number): Loaded<RecordedEvent | null> {
  return useQuery(`${revision}/${stream.topic}/${stream.key}`, (signal) =>
    readEvent(stream, revision, { max_data_bytes: detailBytes, with_caller: true }, signal).catch((error: unknown) => (ApiError.from(error).code === "trimmed" ? null : Promise.reject(error))),
  );
}

const tabs = { data: "Data", metadata: "Metadata", related: "Related" };

export function EventDetails({ query }: { query: Loaded<RecordedEvent | null> }) {
  const chosen = useRoute().query.get("tab");
  const tab = chosen === "metadata" || chosen === "related" ? chosen : "data";
  const Content = { data: Data, metadata: Metadata, related: Related }[tab];
  return (
    <>
      <Tabs label="Event" tabs={Object.entries(tabs).map(([name, label]) => ({ label, href: hrefWith({ tab: name === "data" ? undefined : name }), current: name === tab }))} />
      <Async query={query}>
        {(event) =>
          event ? (
            <Content key={eventIdentity(event)} event={event} />
          ) : (
            <Empty icon={Eraser} title="This event does not exist">
              <p>It was removed by retention or erasure, or the stream has not reached this revision.</p>
            </Empty>
          )
        }
      </Async>
    </>
  );
}

function Metadata({ event }: { event: RecordedEvent }) {
  const text = (value: string | undefined) => (value ? <span class="mono">{visible(value)}</span> : undefined);
  const tags = event.tags?.map((tag) => (
    <a key={tag} class="chip" href={topicLink(event.topic, { tag })}>
      {visible(tag)}
    </a>
  ));
  const metadata = Object.entries(event.metadata ?? {});
  return (
    <>
      <Facts
        facts={[
          ["ID", text(event.id)],
          ["Type", text(event.type)],
          ["Stream", <span class="mono">{`${event.topic}/${keyLabel(event.key)}`}</span>],
          ["Revision", formatNumber(event.revision)],
          ["Offset", formatNumber(event.offset)],
          ["Recorded", <Time value={event.recorded_time} style="full" />],
          ["Occurred", event.time && <Time value={event.time} style="full" />],
          ["Caller", callerLabel(event)],
          ["Source", text(event.source)],
          ["Content type", text(event.content_type)],
          ["Schema version", event.schema_version],
          ["Tags", tags && <span class="inline">{tags}</span>],
        ]}
      />
      {metadata.length > 0 && (
        <div class="stack metadata">
          <Facts facts={metadata.map(([name, value]) => [visible(name), name === "correlation_id" && value ? <a href={correlationLink(value)}>{text(value)}</a> : (text(value) ?? "")])} />
        </div>
      )}
    </>
  );
}

/** Returns the bytes of an event's data, exactly as they are stored. */
async function storedBytes(event: RecordedEvent, signal?: AbortSignal): Promise<Uint8Array<ArrayBuffer>> {
  const stored = await readEvent(event, event.revision, { data: "base64" }, signal);
  if (!stored) throw new ApiError("The event has been removed.", "trimmed");
  return decodeBase64(stored.data_base64 ?? "");
}

function save(bytes: Uint8Array<ArrayBuffer>, name: string): void {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(new Blob([bytes], { type: "application/octet-stream" }));
  link.download = name.replace(/[^\w.-]+/g, "_");
  link.click();
  setTimeout(() => URL.revokeObjectURL(link.href), 60_000);
}

const formats = [
  ["formatted", "Formatted"],
  ["raw", "Raw"],
  ["hex", "Hex"],
] as const;

function Data({ event }: { event: RecordedEvent }) {
  const [format, setFormat] = useState<"formatted" | "raw" | "hex">("formatted");
  const whole = useAction(() => readEvent(event, event.revision, {}));
  const payload = payloadOf(whole.result ?? event);
  const binary = payload.kind === "binary";
  const bytes = useQuery(format === "hex" ? "bytes" : null, (signal) => storedBytes(event, signal));
  const extension = binary ? "bin" : /json/.test(event.content_type ?? "json") ? "json" : "txt";
  const download = useAction(async () => save(await storedBytes(event), `${event.topic}-${event.key.slice(0, 64)}-${event.revision}.${extension}`));
  if (payload.kind === "none") return <p class="muted">This event has no data.</p>;
  const loadAll = (
    <Button busy={whole.pending} onClick={() => whole.run()}>
      Load all
    </Button>
  );
  return (
    <div class="stack">
      <div class="inline">
        {binary ? (
          <span class="muted">Binary data, {formatBytes(payload.size ?? payload.bytes.length)}</span>
        ) : (
          <Segmented label="Data format" value={format} options={formats} onChange={setFormat} />
        )}
        <div class="panel-actions">
          {!binary && payload.size === undefined && <CopyButton label="Copy data" text={payload.text} />}
          <Button icon={Download} label="Download data" busy={download.pending} onClick={() => download.run()} />
        </div>
      </div>
      <ErrorNotice error={download.error ?? whole.error} />
      {payload.size !== undefined && format !== "hex" && (
        <Notice tone="info" action={loadAll}>
          Showing the start of {formatBytes(payload.size)}.
        </Notice>
      )}
      {format === "hex" ? <Async query={bytes}>{(all) => <HexView bytes={all} />}</Async> : <PayloadView payload={payload} raw={format === "raw"} />}
    </div>
  );
}

export function PayloadView({ payload, raw }: { payload: Payload; raw?: boolean }) {
  if (payload.kind === "none") return null;
  if (payload.kind === "binary") return <HexView bytes={payload.bytes} />;
  return payload.kind === "json" && !raw ? <JsonView text={payload.text} /> : <TextView text={payload.text} />;
}

function HexView({ bytes }: { bytes: Uint8Array }) {
  const width = 8;
  const [limit, setLimit] = useState(256 * width);
  const starts = Array.from({ length: Math.ceil(Math.min(limit, bytes.length) / width) }, (_, line) => line * width);
  return (
    <div class="code">
      {starts.map((start) => {
        const line = bytes.subarray(start, start + width);
        return (
          <div key={start} class="line plain">
            <span class="muted">{start.toString(16).padStart(6, "0")}</span>
            {`  ${hexBytes(line).padEnd(3 * width + 1)}`}
            <span class="json-string">{String.fromCharCode(...line).replace(/[^ -~]/g, ".")}</span>
          </div>
        );
      })}
      {bytes.length > limit && <Button onClick={() => setLimit(limit * 4)}>Show more bytes</Button>}
    </div>
  );
}
