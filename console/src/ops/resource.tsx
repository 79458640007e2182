import { Activity, Pencil, SearchX, Trash, Undo2 } from "lucide";
import { useState } from "preact/hooks";
import { get, send, url, type Result } from "../api/client";
import { useAction, useGet, useQuery } from "../api/hooks";
import { useCan, useClusterName, useGesta } from "../api/session";
import { dash } from "../lib/format";
import { href, hrefWith, navigate, topicLink, useRoute } from "../lib/router";
import { sentence } from "../lib/text";
import { Ago, Async, Button, Command, CopyButton, Empty, LinkButton, Notice, Page, Panel, Table, TextDiff, TextView, Time } from "../ui";
import { drafts } from "./drafts";
import { crumbs, Editor } from "./editor";
import { flowLink, resourceLink } from "./model";
import { Confirm, Message, Requires } from "./parts";
import { changesNothing, Effects, submit, type Plan } from "./plan";
import { slow } from "./queries";

type Version = Result<"/v1/resources/{kind}/{name}/versions">["versions"][number];

interface Name {
  kind: string;
  name: string;
}

/** Returns the link to the view that shows a resource at work, if there is one. */
function statusLink({ kind, name }: Name): string | undefined {
  if (kind === "source" || kind === "subscription") return flowLink(kind, name);
  if (kind === "topic") return topicLink(name);
  if (kind === "schema") return href(["resources", "schemas"], { schema: name });
  return kind === "backup" ? href(["cluster"], { backup: name }) : undefined;
}

export function ResourcePage({ kind, name }: Name) {
  const [deleted, setDeleted] = useState(false);
  const admin = useCan({ action: "admin" });
  const query = useGet("/v1/resources/{kind}/{name}/versions", admin && !deleted ? { kind, name, yaml: true } : null, slow);
  const current = query.data?.versions[0];
  const id = `${kind}/${name}`;
  const [editing, setEditing] = useState(drafts.has(id));
  const [deleting, setDeleting] = useState(false);
  const [restoring, setRestoring] = useState<Version>();
  const [applied, setApplied] = useState<Plan>();
  const status = statusLink({ kind, name });

  const onApplied = (plan: Plan) => {
    setEditing(false);
    setApplied(plan);
    query.refresh();
    // The edit may have renamed the resource.
    const effect = plan.effects.find((one) => one.kind === kind && one.name === name) ?? plan.effects[0];
    navigate(resourceLink(effect?.kind ?? kind, effect?.name ?? name), { replace: true });
  };
  const actions = current && !editing && (
    <div class="inline resource-actions">
      {status && (
        <LinkButton icon={Activity} href={status}>
          {kind === "topic" ? "Events" : "Status"}
        </LinkButton>
      )}
      <Button icon={Trash} onClick={() => setDeleting(true)}>
        Delete…
      </Button>
      <Button variant="primary" icon={Pencil} onClick={() => (setApplied(undefined), setEditing(true))}>
        Edit
      </Button>
    </div>
  );

  let content;
  if (deleted) {
    content = (
      <Notice tone="ok">
        Deleted the {kind} {name}. <a href={href(["resources"])}>Back to all resources</a>
      </Notice>
    );
  } else if (editing) {
    const load = async () => {
      const { versions } = await get("/v1/resources/{kind}/{name}/versions", { kind, name, yaml: true });
      query.refresh();
      return versions[0]?.yaml ?? "";
    };
    content = <Editor id={id} initial={current?.yaml ?? ""} load={load} onApplied={onApplied} onCancel={() => setEditing(false)} />;
  } else if (query.error?.code === "not_found") {
    content = (
      <Panel>
        <Empty icon={SearchX} title="No such resource">
          <LinkButton href={href(["resources"])}>All resources</LinkButton>
        </Empty>
      </Panel>
    );
  } else {
    content = <Async query={query}>{(data) => <Versions versions={data.versions} onRestore={setRestoring} />}</Async>;
  }
  return (
    <Page title={name} crumbs={crumbs} meta={current ? `${kind}, version ${current.change}` : kind} actions={actions}>
      <Requires action="admin">
        {applied && !deleted && (
          <Notice tone="ok">
            <Message text={[`Applied as version ${applied.change}.`, ...applied.effects.flatMap((effect) => effect.notes.map(sentence))].join("\n")} />
          </Notice>
        )}
        {content}
        {restoring && <Rollback kind={kind} name={name} version={restoring.change} onApplied={onApplied} onClose={() => setRestoring(undefined)} />}
        {deleting && <Delete kind={kind} name={name} onDeleted={() => setDeleted(true)} onClose={() => setDeleting(false)} />}
      </Requires>
    </Page>
  );
}

function Versions({ versions, onRestore }: { versions: Version[]; onRestore: (version: Version) => void }) {
  const wanted = useRoute().query.get("version");
  const index = versions.findIndex((version) => String(version.change) === wanted);
  const [shown, previous] = index < 0 ? [versions[0]] : versions.slice(index);
  if (!shown) return null;
  const yaml = shown.yaml ?? "";
  return (
    <div class="columns">
      <Panel
        title={index < 0 ? "Definition" : `Version ${shown.change}`}
        meta={previous ? `compared with version ${previous.change}` : <>applied <Ago value={shown.time} /></>}
        flush
        actions={
          <>
            {index > 0 && (
              <Button icon={Undo2} onClick={() => onRestore(shown)}>
                Roll back…
              </Button>
            )}
            <CopyButton label="Copy YAML" text={yaml} />
          </>
        }
      >
        {previous ? <TextDiff before={previous.yaml ?? ""} after={yaml} /> : <TextView text={yaml} />}
      </Panel>
      <Panel title="History" meta="All resources share one sequence of version numbers" flush>
        <Table
          label="History"
          rows={versions}
          rowKey={(version) => version.change}
          href={(version) => hrefWith({ version: version.change })}
          selected={(version) => index >= 0 && version === shown}
          columns={[
            { title: "Version", cell: (version) => `${version.change}${version === versions[0] ? " (current)" : ""}` },
            { title: "Changed fields", grow: true, mono: true, cell: (version) => version.differences.map((difference) => difference.field).join(", ") || dash },
            { title: "By", optional: true, cell: (version) => version.actor || dash },
            { title: "Applied", numeric: true, cell: (version) => <Time value={version.time} /> },
          ]}
        />
      </Panel>
    </div>
  );
}

function Rollback({ kind, name, version, onApplied, onClose }: Name & { version: number; onApplied: (plan: Plan) => void; onClose: () => void }) {
  const post = (options: object) => submit(url("/v1/resources/{kind}/{name}/rollback", { kind, name }), JSON.stringify({ change: version, ...options }), "application/json");
  const plan = useQuery(`rollback ${version}`, () => post({ dry_run: true }));
  const action = useAction(() => post({ expect: plan.data?.change }).then(onApplied, (error: unknown) => (plan.refresh(), Promise.reject(error))));
  const disabled = plan.data ? changesNothing(plan.data) && "This version equals the current one." : true;
  return (
    <Confirm title={`Roll back to version ${version}`} verb="Roll back" action={action} disabled={disabled} onClose={onClose}>
      <p>The rollback is stored as a new version. A dry run reports these changes:</p>
      <Async query={plan} rows={2}>
        {(data) => <Effects plan={data} />}
      </Async>
    </Confirm>
  );
}

function Delete({ kind, name, onDeleted, onClose }: Name & { onDeleted: () => void; onClose: () => void }) {
  const cluster = useClusterName();
  const gesta = useGesta();
  const plan = useGet("/v1/resources/{kind}/{name}/deletion", { kind, name });
  const action = useAction(() => send("delete", "/v1/resources/{kind}/{name}", { kind, name, expect: plan.data?.change }).then(onDeleted, (error: unknown) => (plan.refresh(), Promise.reject(error))));
  const disabled = !plan.data || plan.data.obstacles.length > 0;
  return (
    <Confirm title={`Delete ${kind}`} verb={`Delete ${kind}`} danger action={action} typed={plan.data?.obstacles.length ? undefined : name} disabled={disabled} onClose={onClose}>
      <p class="wrap">
        This deletes the {kind} <strong>{name}</strong> from the cluster <strong>{cluster}</strong>. It cannot be undone.
      </p>
      <Async query={plan} rows={2}>
        {({ notes, obstacles }) => (
          <Notice tone={obstacles.length > 0 ? "error" : "warning"}>
            <strong>{obstacles.length > 0 ? "The dry run failed" : "The dry run succeeded"}</strong>
            {(obstacles.length > 0 ? obstacles : notes).map((text) => (
              <p key={text}>
                <Message text={sentence(text)} />
              </p>
            ))}
          </Notice>
        )}
      </Async>
      <Command gesta={gesta("delete", [kind, name])} />
    </Confirm>
  );
}
