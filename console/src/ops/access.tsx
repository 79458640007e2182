import { KeyRound, ShieldAlert, ShieldCheck } from "lucide";
import { useState } from "preact/hooks";
import { send, type Result } from "../api/client";
import { useAction, useGet } from "../api/hooks";
import { useSession, useGesta } from "../api/session";
import { dash, formatNumber, plural } from "../lib/format";
import { list, sentence, visible } from "../lib/text";
import { Ago, Async, Button, Command, CopyButton, Dialog, ErrorNotice, Field, Icon, Notice, Panel, Segmented, Table, Time } from "../ui";
import { resourceLink } from "./model";
import { Confirm, Message } from "./parts";
import { slow } from "./queries";

type AccessStatus = Result<"/v1/access">;
type Rule = Partial<Record<"subjects" | "actions" | "topics" | "subscriptions" | "sources" | "cursors", string[]>>;

const actions = ["read", "query", "append", "execute", "serve", "erase", "manage_views", "consume", "operate", "observe", "admin"];

const unconfirmed = (nodes: string[]) => (nodes.length > 0 ? ` The change has not been confirmed by ${list(nodes)}.` : "");

export function Access() {
  const access = useGet("/v1/access", {}, slow);
  return (
    <>
      <Async query={access}>{(data) => <Mode access={data} />}</Async>
      <Rules />
      <Tokens />
      {access.data && <Denials access={access.data} />}
    </>
  );
}

function Mode({ access: { closed, obstacles, warnings, blocks, silent_nodes } }: { access: AccessStatus }) {
  const messages = [
    ...(closed ? obstacles.map(sentence) : []),
    ...warnings.map((warning) => `Rule ${warning.rule}: ${sentence(warning.message)} ${sentence(warning.remedy)}`),
    ...(blocks.length > 0 ? [`Blocked subjects: ${list(blocks.map((block) => block.subject))}.`] : []),
    ...(silent_nodes.length > 0 ? [`The list of denied requests is incomplete, because ${list(silent_nodes)} did not respond.`] : []),
  ];
  return (
    <>
      <section class={`verdict ${closed ? "tone-ok" : "tone-warning"}`} aria-label="Mode">
        <Icon icon={closed ? ShieldCheck : ShieldAlert} />
        <div>
          <h2>{closed ? "Access control is enforced" : "Access control is not enforced"}</h2>
          <p class="muted">
            <Message text={closed ? "Every request that no rule allows is denied." : "Anyone who can reach a node can read and write events. Create tokens and rules, and then run `gesta access enable`."} />
          </p>
        </div>
      </section>
      {messages.map((text) => (
        <Notice key={text} tone="warning">
          <Message text={text} />
        </Notice>
      ))}
    </>
  );
}

function Denials({ access: { closed, refusals, more_refusals } }: { access: AccessStatus }) {
  const title = closed ? "Denied requests" : "Requests that would be denied";
  return (
    <Panel title={title} meta={`in the last 24 hours${more_refusals > 0 ? `; ${formatNumber(more_refusals)} more are not listed` : ""}`} flush>
      {refusals.length === 0 ? (
        <p class="nothing">None.</p>
      ) : (
        <Table
          label={title}
          rows={refusals}
          rowKey={({ subject, address, program, action, topic }) => [subject, address, program, action, topic].join(" ")}
          columns={[
            { title: "Subject", cell: (denial) => visible(denial.subject) || "anonymous" },
            { title: "Request", cell: (denial) => visible(denial.action + (denial.topic && ` on ${denial.topic}`)) },
            { title: "Reason", optional: true, grow: true, cell: (denial) => <span title={denial.reason}>{visible(denial.reason) || dash}</span> },
            { title: "Address", optional: true, mono: true, cell: (denial) => <span title={denial.program}>{denial.address || dash}</span> },
            { title: "Count", numeric: true, optional: true, cell: (denial) => formatNumber(denial.count) },
            { title: "Last", numeric: true, cell: (denial) => <Ago value={denial.last} /> },
          ]}
        />
      )}
    </Panel>
  );
}

function Rules() {
  const rules = useGet("/v1/resources", { kind: "access" }, slow);
  const [checking, setChecking] = useState(false);
  const scope = (rule: Rule) => (["topics", "subscriptions", "sources", "cursors"] as const).flatMap((name) => (rule[name]?.length ? `${name}: ${rule[name].join(", ")}` : [])).join("; ") || "cluster";
  return (
    <Panel title="Rules" flush actions={<Button onClick={() => setChecking(true)}>Check access…</Button>}>
      <Async query={rules} rows={2}>
        {({ resources }) =>
          resources.length === 0 ? (
            <p class="nothing">No rules yet. Apply a resource of kind access to grant actions to a token, a certificate, a user or a group.</p>
          ) : (
            <Table
              label="Rules"
              rows={resources.map(({ name, spec }) => ({ ...(spec as Rule), name }))}
              rowKey={(rule) => rule.name}
              href={(rule) => resourceLink("access", rule.name)}
              columns={[
                { title: "Name", cell: (rule) => rule.name },
                { title: "Subjects", optional: true, cell: (rule) => visible(rule.subjects?.join(", ") ?? "") },
                { title: "Actions", cell: (rule) => rule.actions?.join(", ") },
                { title: "Scope", optional: true, grow: true, cell: scope },
              ]}
            />
          )
        }
      </Async>
      {checking && <CheckAccess subjects={[...new Set(rules.data?.resources.flatMap(({ spec }) => (spec as Rule).subjects ?? []))]} onClose={() => setChecking(false)} />}
    </Panel>
  );
}

function CheckAccess({ subjects, onClose }: { subjects: string[]; onClose: () => void }) {
  const [request, setRequest] = useState({ subject: "", action: "", topic: "" });
  const check = useAction((_, body: typeof request) => send("post", "/v1/access/check", {}, body));
  const field = (name: keyof typeof request) => ({ value: request[name], onInput: (value: string) => (check.reset(), setRequest({ ...request, [name]: value })) });
  const footer = (
    <Button submit variant="primary" busy={check.pending}>
      Check
    </Button>
  );
  return (
    <Dialog title="Check access" onClose={onClose} onSubmit={() => check.run(request)} footer={footer}>
      <Field label="Subject" required placeholder="token:billing" suggestions={subjects} {...field("subject")} />
      <Field label="Action" required placeholder="read" suggestions={actions} {...field("action")} />
      <Field label="Topic, entity kind or subscription" hint="Leave it empty for all of them, or for the cluster." {...field("topic")} />
      <ErrorNotice error={check.error} />
      {check.result && (
        <Notice tone={check.result.allowed ? "ok" : "warning"}>
          <strong>{check.result.allowed ? "Allowed" : "Denied"}</strong>
          <p>
            <Message text={sentence(check.result.by)} />
          </p>
        </Notice>
      )}
    </Dialog>
  );
}

function Tokens() {
  const tokens = useGet("/v1/tokens", {}, slow);
  const [creating, setCreating] = useState(false);
  const [revoking, setRevoking] = useState<string>();
  const [outcome, setOutcome] = useState("");
  const create = (
    <Button icon={KeyRound} onClick={() => (setOutcome(""), setCreating(true))}>
      Create token…
    </Button>
  );
  return (
    <Panel title="Tokens" flush actions={create}>
      {outcome && <Notice tone="ok">{outcome}</Notice>}
      <Async query={tokens} rows={2}>
        {(data) =>
          data.tokens.length === 0 ? (
            <p class="nothing">No tokens yet.</p>
          ) : (
            <Table
              label="Tokens"
              rows={data.tokens}
              rowKey={(token) => token.name}
              columns={[
                { title: "Name", cell: (token) => token.name },
                { title: "Rules", grow: true, cell: (token) => token.rules.join(", ") || <span class="muted">none</span> },
                { title: "Created by", optional: true, cell: (token) => token.actor || dash },
                { title: "Created", optional: true, cell: (token) => <Time value={token.created} style="seconds" /> },
                { title: "Expires", optional: true, cell: (token) => (token.expires ? <Time value={token.expires} style="seconds" /> : "Never") },
                { title: "Action", numeric: true, cell: (token) => <Button onClick={() => setRevoking(token.name)}>Revoke…</Button> },
              ]}
            />
          )
        }
      </Async>
      {creating && <CreateToken onCreated={tokens.refresh} onClose={() => setCreating(false)} />}
      {revoking && <RevokeToken name={revoking} onRevoked={(text) => (setOutcome(text), tokens.refresh())} onClose={() => setRevoking(undefined)} />}
    </Panel>
  );
}

const lifetimes = [1, 30, 365].map((days) => [String(days), plural(days, "day")] as const);

function CreateToken({ onCreated, onClose }: { onCreated: () => void; onClose: () => void }) {
  const [name, setName] = useState("");
  const [days, setDays] = useState("30");
  const create = useAction(() => send("post", "/v1/tokens", {}, { name, lifetime_seconds: Number(days) * 86400 || undefined }));
  const created = create.result;
  const footer = created ? (
    <Button variant="primary" onClick={onClose}>
      Done
    </Button>
  ) : (
    <Button submit variant="primary" busy={create.pending}>
      Create token
    </Button>
  );
  return (
    <Dialog title="Create token" onClose={onClose} onSubmit={async () => !created && (await create.run()) && onCreated()} footer={footer}>
      {created ? (
        <>
          <Notice tone="ok">Created the token. Copy its secret now, because it is not stored.{unconfirmed(created.silent_nodes)}</Notice>
          <div class="command-line">
            <code>{created.secret}</code>
            <CopyButton variant="quiet" label="Copy secret" text={created.secret} />
          </div>
          <p class="wrap">
            To grant it permissions, list <code>token:{name}</code> in the subjects of a rule.
          </p>
        </>
      ) : (
        <>
          <Field label="Name" required value={name} onInput={setName} hint="Lowercase letters, digits, dots, hyphens and underscores." />
          <div class="field">
            <strong class="field-title">Valid for</strong>
            <Segmented label="Valid for" value={days} options={[...lifetimes, ["0", "No limit"]]} onChange={setDays} />
          </div>
          <ErrorNotice error={create.error} />
        </>
      )}
    </Dialog>
  );
}

function RevokeToken({ name, onRevoked, onClose }: { name: string; onRevoked: (outcome: string) => void; onClose: () => void }) {
  const gesta = useGesta();
  const own = useSession().identity?.subject === `token:${name}`;
  const action = useAction(async () => onRevoked(`Revoked ${name}.${unconfirmed((await send("delete", "/v1/tokens/{name}", { name })).silent_nodes)}`));
  return (
    <Confirm title="Revoke token" verb="Revoke token" danger typed={name} action={action} onClose={onClose}>
      <p class="wrap">
        Programs that use the token <strong>{name}</strong> are disconnected immediately. This cannot be undone.
      </p>
      {own && <Notice tone="warning">You are signed in with this token.</Notice>}
      <Command gesta={gesta("tokens revoke", [name])} />
    </Confirm>
  );
}
