import { FileCheck, FileCode, ListChecks, SearchX } from "lucide";
import { useState } from "preact/hooks";
import { get } from "../api/client";
import { useGet, useQuery, type Loaded } from "../api/hooks";
import { useCan } from "../api/session";
import { dash, formatNumber, plural } from "../lib/format";
import { href, navigate, streamLink, topicLink } from "../lib/router";
import { keyLabel, sentence } from "../lib/text";
import { Ago, Async, Button, Empty, ErrorNotice, Facts, LinkButton, Notice, Panel, SidePanel, Table } from "../ui";
import { resourceLink, schemaId, schemaLink, sum, type Health, type Schema } from "./model";
import { Message, Section, Status } from "./parts";
import { live, useIfObserver } from "./queries";

type Violation = Schema["misfits"][number];
type Query = Loaded<{ schemas: Schema[] }>;

export const useSchemas = (): Query => useGet("/v1/schemas", useIfObserver(), live);

const title = (schema: Schema) => schema.name || "(no schema)";
const modeName = (schema: Schema) => (schema.mode === "enforce" ? "Enforce" : "Observe");

function schemaHealth({ misfits }: Schema): Health {
  const count = sum(misfits, (violation) => violation.written + violation.refused);
  return count > 0 ? { tone: "warning", label: plural(count, "violation") } : { tone: "ok", label: "No violations" };
}

export function Schemas({ schemas, selected }: { schemas: Query; selected: string | null }) {
  return (
    <Panel flush>
      <Async query={schemas}>
        {(data) =>
          data.schemas.length === 0 ? (
            <Empty icon={FileCheck} title="No schemas yet">
              <p>A schema describes the data of one event type. Gesta counts the events that violate it, or rejects them.</p>
            </Empty>
          ) : (
            <Table
              label="Schemas"
              rows={data.schemas}
              rowKey={schemaId}
              href={schemaLink}
              selected={(schema) => schemaId(schema) === selected}
              columns={[
                { title: "Name", cell: title },
                { title: "Status", cell: (schema) => <Status health={schemaHealth(schema)} /> },
                { title: "Topic", optional: true, cell: (schema) => schema.topic },
                { title: "Event type", optional: true, grow: true, cell: (schema) => schema.type || dash },
                { title: "Mode", optional: true, cell: modeName },
                { title: "Written", numeric: true, optional: true, cell: (schema) => formatNumber(sum(schema.misfits, (violation) => violation.written)) },
                { title: "Rejected", numeric: true, optional: true, cell: (schema) => formatNumber(sum(schema.misfits, (violation) => violation.refused)) },
              ]}
            />
          )
        }
      </Async>
    </Panel>
  );
}

export function SchemaPanel({ id, schemas }: { id: string; schemas: Query }) {
  const schema = schemas.data?.schemas.find((one) => schemaId(one) === id);
  const admin = useCan({ action: "admin" });
  const footer = admin && schema?.name && (
    <LinkButton icon={FileCode} href={resourceLink("schema", schema.name)}>
      Definition
    </LinkButton>
  );
  const details = (schema: Schema) => (
    <>
      <Facts
        facts={[
          ["Topic", <a href={topicLink(schema.topic)}>{schema.topic}</a>],
          ["Event type", schema.type || undefined],
          ["Versions", schema.versions.join(", ") || undefined],
          ["Mode", `${modeName(schema)}: invalid events are ${schema.mode === "enforce" ? "rejected" : "written and counted"}`],
        ]}
      />
      <Section title="Violations by new events">
        {schema.misfits.length > 0 && <Violations topic={schema.topic} violations={schema.misfits} />}
        <p class="label">{schema.misfits.length === 0 && "None so far. "}These counts start again when a node restarts.</p>
      </Section>
      {schema.name && <StoredEvents schema={schema} />}
    </>
  );
  return (
    <SidePanel title={schema ? title(schema) : id} meta={schema && <Status health={schemaHealth(schema)} />} footer={footer} onClose={() => navigate(href(["resources", "schemas"]))}>
      <Async query={schemas}>{() => (schema ? details(schema) : <Empty icon={SearchX} title="No such schema" />)}</Async>
    </SidePanel>
  );
}

function Violations({ topic, violations }: { topic: string; violations: Violation[] }) {
  return (
    <ul class="cards">
      {violations.map(({ version, field, rule, written, refused, last_time, first_key, first_revision }) => (
        <li key={`${version} ${field}`}>
          <div class="card-head">
            <code class="truncate">
              <Message text={field || "Other fields"} />
            </code>
            <span class="label">version {version}</span>
          </div>
          <p>
            <Message text={sentence(field ? `the field ${rule}` : rule)} />
          </p>
          <p class="label">
            {[written > 0 && `${formatNumber(written)} written`, refused > 0 && `${formatNumber(refused)} rejected`].filter(Boolean).join(", ")}
            {first_revision > 0 ? (
              <>
                , first in <a href={streamLink(topic, first_key, first_revision)}>{`${keyLabel(first_key)} #${first_revision}`}</a>
              </>
            ) : (
              last_time && (
                <>
                  , last <Ago value={last_time} />
                </>
              )
            )}
          </p>
        </li>
      ))}
    </ul>
  );
}

/** Validates the stored events on request. Closing the panel cancels the check. */
function StoredEvents({ schema: { name, topic } }: { schema: Schema }) {
  const [run, setRun] = useState(0);
  const [checked, setChecked] = useState(0);
  const check = useQuery(run > 0 ? `check ${run}` : null, async (signal) => {
    const found = new Map<string, Violation>();
    let [events, from] = [0, ""];
    do {
      setChecked(events);
      const page = await get("/v1/schemas/{name}/check", { name, from }, { signal });
      for (const violation of page.misfits) {
        const key = `${violation.version} ${violation.field}`;
        const earlier = found.get(key);
        found.set(key, earlier ? { ...earlier, written: earlier.written + violation.written } : violation);
      }
      [events, from] = [events + page.events, page.next];
    } while (from);
    return { events, violations: [...found.values()] };
  });
  const running = run > 0 && !check.data && !check.error;
  const start = (
    <Button icon={ListChecks} busy={running} onClick={() => setRun(run + 1)}>
      Check stored events
    </Button>
  );
  return (
    <Section title="Stored events" action={start}>
      <ErrorNotice error={check.error} />
      {running && <Notice tone="info">Checked {plural(checked, "event")} so far…</Notice>}
      {check.data && <Notice tone={check.data.violations.length > 0 ? "warning" : "ok"}>{`Checked ${plural(check.data.events, "event")}. ${check.data.violations.length > 0 ? "Some are invalid." : "All are valid."}`}</Notice>}
      {!!check.data?.violations.length && <Violations topic={topic} violations={check.data.violations} />}
      {run === 0 && <p class="label">The check reads every stored event of this type, and links to the first invalid ones.</p>}
    </Section>
  );
}
