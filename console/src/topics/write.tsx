// The dialogs that append an event and send a command.

import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { apiBase, postUrl, url, type ApiError, type Schemas } from "../api/client";
import { useAction, useGet } from "../api/hooks";
import { useGesta, useSession } from "../api/session";
import { plural } from "../lib/format";
import { jsonError, RawJson, stringify } from "../lib/json";
import { streamLink } from "../lib/router";
import { commandLine, keyLabel, visible } from "../lib/text";
import { Button, Command, Dialog, Empty, ErrorNotice, Field, Notice } from "../ui";
import { PayloadView } from "./details";
import { payloadOf, streamUrl, type StreamId } from "./events";

/** The gesta and curl commands that do the same as a dialog. They refer to the token by its environment variable. */
function Equivalent({ gesta, address, body }: { gesta: string | undefined; address: string; body: string }) {
  const authorization = useSession().identity?.closed ? ' -H "Authorization: Bearer $GESTA_TOKEN"' : "";
  const curl = `curl${authorization} ${commandLine("-H", "Content-Type: application/json", "-d", body, apiBase + address)}`;
  return <Command gesta={gesta} curl={curl} />;
}

/** An empty state with the command that writes a first event. For an entity, `commands` lists its handler's commands. */
export function FirstEvent({ title, topic, streamKey = "42", commands }: { title: string; topic: string; streamKey?: string; commands?: string[] }) {
  const gesta = useGesta();
  const stream = `${topic}/${streamKey}`;
  return (
    <Empty title={title}>
      <p>{commands ? "Send a command, and its events appear here." : "Append an event, and it appears here."}</p>
      <Command gesta={commands ? gesta("send", [stream, commands[0] ?? "COMMAND", "{}"]) : gesta("append", [stream, "OrderPlaced", '{"total": 12}'])} />
    </Empty>
  );
}

/** The fields that both dialogs have. The data is sent exactly as it was typed. */
function useWriteFields(initialData: string) {
  const [typed, setData] = useState(initialData);
  const [expected, setExpected] = useState("");
  const [submitted, setSubmitted] = useState(false);
  const data = typed.trim();
  const syntaxError = data === "" ? undefined : jsonError(data);
  const revisionError = /^(0|[1-9]\d{0,14})?$/.test(expected) ? undefined : "Enter a whole number.";
  return {
    data,
    expected,
    edited: typed !== initialData,
    /** Reports whether the fields are valid, and shows their errors from now on. */
    validate: () => {
      setSubmitted(true);
      return !syntaxError && !revisionError;
    },
    dataField: <Field label="Data (JSON)" rows={6} value={typed} onInput={setData} error={submitted && syntaxError ? `The data is not valid JSON. ${syntaxError}` : undefined} />,
    revisionField: <Field label="Expected revision" placeholder="Any" value={expected} onInput={(text) => setExpected(text.trim())} error={revisionError} />,
  };
}

function WriteError({ error }: { error?: ApiError }) {
  if (error?.code !== "unreachable" && error?.code !== "unknown_outcome") return <ErrorNotice error={error} />;
  return <Notice tone="warning">The outcome is unknown, because the node did not confirm the write. It is safe to submit it again without changes.</Notice>;
}

function Footer({ onClose, children }: { onClose: () => void; children: ComponentChildren }) {
  return (
    <>
      <Button onClick={onClose}>Close</Button>
      {children}
    </>
  );
}

function EventLink({ stream, revision, onClick }: { stream: StreamId; revision: number; onClick: () => void }) {
  return (
    <a class="mono" href={streamLink(stream.topic, stream.key, revision)} onClick={onClick}>
      {`${stream.topic}/${keyLabel(stream.key)} #${revision}`}
    </a>
  );
}

interface AppendProps {
  topic?: string;
  streamKey?: string;
  onClose: () => void;
  onWritten?: () => void;
}

export function AppendDialog({ onClose, onWritten, ...initial }: AppendProps) {
  const [topic, setTopic] = useState(initial.topic ?? "");
  const [key, setKey] = useState(initial.streamKey ?? "");
  const [type, setType] = useState("");
  const { data, expected, edited, validate, dataField, revisionField } = useWriteFields("");
  const types = useGet("/v1/topics/{topic}/types", initial.topic ? { topic: initial.topic } : null).data?.types;
  const gesta = useGesta();

  const shown = { topic: topic || "TOPIC", type: type || "TYPE" };
  const address = url("/v1/topics/{topic}/events", { topic: shown.topic });
  const body = stringify({ key, expectation: expected ? Number(expected) : undefined, events: [{ type: shown.type, data: data ? new RawJson(data) : undefined }] });
  const append = useAction((idempotencyKey, to: string, text: string) => postUrl<Schemas["Outcome"]>(to, text, { idempotencyKey }));
  const written = append.result?.streams[0];
  const footer = (
    <Footer onClose={onClose}>
      <Button submit variant="primary" busy={append.pending} needs={topic ? { action: "append", topic } : undefined}>
        Append
      </Button>
    </Footer>
  );
  const outcome = written ? (
    <Notice tone="ok">
      {append.result?.repeated ? "Already appended as " : "Appended "}
      <EventLink stream={written} revision={written.last_revision} onClick={onClose} />.
    </Notice>
  ) : (
    append.error && <WriteError error={append.error} />
  );
  return (
    <Dialog wide unsaved={edited && !written} title="Append an event" onClose={onClose} onSubmit={async () => validate() && (await append.run(address, body)) && onWritten?.()} footer={footer} outcome={outcome}>
      <div class="field-row">
        <Field label="Topic" required value={topic} onInput={setTopic} />
        <Field label="Key" value={key} onInput={setKey} autofocus={initial.topic !== undefined && initial.streamKey === undefined} />
      </div>
      <div class="field-row">
        <Field label="Type" required value={type} onInput={setType} suggestions={types?.map((one) => one.type)} autofocus={initial.streamKey !== undefined} />
        {revisionField}
      </div>
      {dataField}
      <Equivalent gesta={gesta("append", [`${shown.topic}/${key}`, shown.type, ...(data ? [data] : [])], expected ? ["--expect", expected] : [])} address={address} body={body} />
    </Dialog>
  );
}

interface SendProps {
  kind: string;
  streamKey?: string;
  commands: string[];
  onClose: () => void;
  onWritten?: () => void;
}

export function SendDialog({ kind, streamKey, commands, onClose, onWritten }: SendProps) {
  const [key, setKey] = useState(streamKey ?? "");
  const [command, setCommand] = useState("");
  const { data, expected, edited, validate, dataField, revisionField } = useWriteFields("{}");
  const gesta = useGesta();

  const entity = { topic: kind, key: key || "KEY" };
  const name = command || "COMMAND";
  const address = streamUrl("entities", entity, "commands/{command}", { command: name, expect: expected || undefined });
  const send = useAction((idempotencyKey, to: string, text: string) => postUrl<Schemas["Executed"]>(to, text, { idempotencyKey }));
  const { result } = send;
  const footer = (
    <Footer onClose={onClose}>
      <Button submit variant="primary" busy={send.pending} needs={{ action: "execute", topic: kind }}>
        Send
      </Button>
    </Footer>
  );
  const outcome = result ? (
    <>
      <Notice tone="ok">
        {result.repeated ? "Already accepted" : "Accepted"}, with {plural(result.events, "event")}
        {result.events > 0 && (
          <>
            : <EventLink stream={{ topic: result.kind, key: result.key }} revision={result.revision} onClick={onClose} />
          </>
        )}
        .
      </Notice>
      {result.reply && (
        <>
          <span class="label">Reply</span>
          <PayloadView payload={payloadOf(result.reply)} />
        </>
      )}
    </>
  ) : send.error?.code === "rejected" ? (
    <Notice tone="error">
      The handler rejected the command: {visible(send.error.message)} <code class="error-code">{visible(send.error.details.rejection_code ?? "rejected")}</code>
    </Notice>
  ) : (
    send.error && <WriteError error={send.error} />
  );
  return (
    <Dialog wide unsaved={edited && !result} title={`Send a command to ${kind}`} onClose={onClose} onSubmit={async () => validate() && (await send.run(address, data)) && onWritten?.()} footer={footer} outcome={outcome}>
      <div class="field-row">
        <Field label="Key" required value={key} onInput={setKey} />
        <Field label="Command" required value={command} onInput={setCommand} suggestions={commands} autofocus={streamKey !== undefined} />
        {revisionField}
      </div>
      {commands.length > 0 && (
        <div class="inline" role="group" aria-label="The handler’s commands">
          {commands.map((one) => (
            <button key={one} type="button" class="chip" aria-pressed={one === command} onClick={() => setCommand(one)}>
              {visible(one)}
            </button>
          ))}
        </div>
      )}
      {dataField}
      <Equivalent gesta={gesta("send", [`${kind}/${entity.key}`, name, ...(data ? [data] : [])], expected ? ["--expect", expected] : [])} address={address} body={data} />
    </Dialog>
  );
}
