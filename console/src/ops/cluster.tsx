import { Crown, DatabaseBackup, SearchX } from "lucide";
import { useState } from "preact/hooks";
import { send } from "../api/client";
import { useAction, useGet, type Loaded } from "../api/hooks";
import { useGesta } from "../api/session";
import { dash, formatBytes, formatDuration, formatNumber, formatRate, plural } from "../lib/format";
import { href, navigate, useRoute } from "../lib/router";
import { sentence } from "../lib/text";
import { Ago, Async, Badge, Button, Command, Empty, ErrorNotice, Facts, Icon, Notice, Page, Panel, SidePanel, Table, Time, toneIcons } from "../ui";
import { groupName, needsAttention, nodeLink, type Backup, type ClusterNode, type ClusterStatus, type Group } from "./model";
import { Confirm, Message, Requires, Section, Status } from "./parts";
import { backupHealth } from "./diagnosis";
import { live, useIfObserver, useProblems } from "./queries";
import { diskHealth, faultTolerance, groupHealth, isAvailable, nodeHealth } from "./tolerance";

const close = () => navigate(href(["cluster"]));
const groupTitle = (shard: number) => (shard === 0 ? "Meta group" : `Shard ${shard}`);

/** Returns a measurement, or a dash if the node has stopped reporting. */
const reported = <T,>(node: ClusterNode, value: T) => (node.state === "silent" ? dash : value);

export function Cluster() {
  const { query } = useRoute();
  const observer = useIfObserver();
  const cluster = useGet("/v1/cluster", observer, live);
  const backups = useGet("/v1/backups", observer, live);
  const [node, shard, backup] = [query.get("node"), query.get("shard"), query.get("backup")];
  const aside =
    (node && <NodePanel key={node} id={node} cluster={cluster} />) ||
    (shard && <ShardPanel key={shard} shard={Number(shard)} cluster={cluster} />) ||
    (backup && <BackupPanel key={backup} name={backup} backups={backups} />);
  return (
    <Page
      title="Cluster"
      meta={
        cluster.data && (
          <span title="The feature level determines which features and data formats the cluster may use.">
            {`${plural(cluster.data.nodes.length, "node")}, ${plural(cluster.data.groups.length - 1, "shard")}, feature level ${cluster.data.feature}`}
          </span>
        )
      }
      aside={observer && aside}
    >
      <Requires action="observe">
        <Async query={cluster}>
          {(data) => (
            <>
              <Tolerance cluster={data} />
              <Panel title="Nodes" meta={`as seen by ${data.node_id}`} flush>
                <Nodes cluster={data} selected={node} />
              </Panel>
              <Panel title="Shards" meta="The meta group stores cluster metadata" flush>
                <Shards cluster={data} selected={shard} />
              </Panel>
            </>
          )}
        </Async>
        <Panel title="Backups" flush>
          <Async query={backups} rows={1}>
            {(data) => <Backups backups={data.backups} selected={backup} />}
          </Async>
        </Panel>
      </Requires>
    </Page>
  );
}

function Tolerance({ cluster }: { cluster: ClusterStatus }) {
  const { tone, label, detail } = faultTolerance(cluster);
  return (
    <>
      <section class={`verdict tone-${tone === "neutral" ? "info" : tone}`} aria-label="Fault tolerance">
        <Icon icon={toneIcons[tone === "neutral" ? "info" : tone]} />
        <div>
          <h2>{label}</h2>
          <p class="muted">{detail}</p>
        </div>
      </section>
      {cluster.expected.map((node) => (
        <Notice key={node.node_id} tone="info">
          Node {node.node_id} at {node.peer_address} has been added, but has not joined yet.
        </Notice>
      ))}
    </>
  );
}

function Disk({ node }: { node: ClusterNode }) {
  const health = diskHealth(node);
  const total = node.disk_total_bytes;
  return (
    <span class={`disk tone-${health?.tone ?? "info"}`}>
      {health && <Status health={health} />}
      {formatBytes(node.disk_free_bytes)} free
      {!!total && (
        <span class="meter wide-only" title={`${formatBytes(total - node.disk_free_bytes)} of ${formatBytes(total)} used`}>
          <span style={{ width: `${100 * (1 - node.disk_free_bytes / total)}%` }} />
        </span>
      )}
    </span>
  );
}

const ledBy = (cluster: ClusterStatus, node: ClusterNode) => cluster.groups.filter((group) => group.leader === node.node_id);

function Nodes({ cluster, selected }: { cluster: ClusterStatus; selected: string | null }) {
  const zones = cluster.nodes.some((node) => node.zone);
  return (
    <Table<ClusterNode>
      label="Nodes"
      rows={cluster.nodes}
      rowKey={(node) => node.node_id}
      href={(node) => nodeLink(node.node_id)}
      selected={(node) => node.node_id === selected}
      columns={[
        { title: "Node", cell: (node) => node.node_id },
        { title: "Status", cell: (node) => <Status health={nodeHealth(node)} /> },
        ...(zones ? [{ title: "Zone", optional: true, cell: (node: ClusterNode) => node.zone || dash }] : []),
        { title: "Leads", optional: true, grow: true, cell: (node) => reported(node, ledBy(cluster, node).map(({ shard }) => (shard === 0 ? "meta" : `shard ${shard}`)).join(", ") || dash) },
        { title: "Appends", numeric: true, optional: true, cell: (node) => reported(node, formatRate(node.appends_per_second)) },
        { title: "Latency", numeric: true, optional: true, cell: (node) => reported(node, formatDuration(node.append_latency_seconds)) },
        { title: "CPU", numeric: true, optional: true, cell: (node) => reported(node, `${node.processors.toFixed(2)} cores`) },
        { title: "Memory", numeric: true, optional: true, cell: (node) => reported(node, formatBytes(node.memory_bytes)) },
        { title: "Disk", numeric: true, cell: (node) => reported(node, <Disk node={node} />) },
      ]}
    />
  );
}

interface Replica {
  node: ClusterNode;
  role: "Leader" | "Follower" | "Learner" | "Stopped" | "Not responding";
  lag?: number;
  stopped?: string;
}

function replicas(cluster: ClusterStatus, group: Group): Replica[] {
  return cluster.nodes.flatMap((node): Replica[] => {
    const id = node.node_id;
    const replica = node.replicas.find(({ shard }) => shard === group.shard);
    if (!replica && !group.voters.includes(id) && !group.learners.includes(id)) return [];
    if (node.state === "silent") return [{ node, role: "Not responding" }];
    if (replica?.stopped) return [{ node, role: "Stopped", stopped: replica.stopped }];
    return [{ node, role: id === group.leader ? "Leader" : group.learners.includes(id) ? "Learner" : "Follower", lag: replica?.lag_entries }];
  });
}

const isDown = ({ role }: Replica) => role === "Stopped" || role === "Not responding";
const tolerates = (group: Group) => (isAvailable(group) ? plural(group.tolerates, "failure") : dash);

function Shards({ cluster, selected }: { cluster: ClusterStatus; selected: string | null }) {
  const chips = (group: Group) =>
    replicas(cluster, group).map((replica) => (
      <span key={replica.node.node_id} class={`replica tone-${isDown(replica) ? "error" : replica.role === "Leader" ? "info" : "neutral"}`}>
        {replica.role === "Leader" ? <Icon icon={Crown} /> : isDown(replica) && <Icon icon={toneIcons.error} />}
        {replica.node.node_id}
        {replica.role !== "Follower" && ` ${replica.role.toLowerCase()}`}
      </span>
    ));
  return (
    <Table
      label="Shards"
      rows={cluster.groups}
      rowKey={(group) => group.shard}
      href={(group) => href(["cluster"], { shard: group.shard })}
      selected={(group) => String(group.shard) === selected}
      columns={[
        { title: "Shard", cell: (group) => groupTitle(group.shard) },
        { title: "Status", cell: (group) => <Status health={groupHealth(group)} /> },
        { title: "Leader", cell: (group) => group.leader || dash },
        { title: "Replicas", optional: true, grow: true, cell: chips },
        { title: "Tolerates", numeric: true, optional: true, cell: tolerates },
      ]}
    />
  );
}

function Backups({ backups, selected }: { backups: Backup[]; selected: string | null }) {
  const problems = useProblems();
  if (backups.length === 0) {
    return (
      <Empty icon={DatabaseBackup} title="No backup is configured">
        <p>A backup resource copies the log continuously to a directory or an S3 bucket.</p>
      </Empty>
    );
  }
  return (
    <Table
      label="Backups"
      rows={backups}
      rowKey={(backup) => backup.name}
      href={(backup) => href(["cluster"], { backup: backup.name })}
      selected={(backup) => backup.name === selected}
      columns={[
        { title: "Name", cell: (backup) => backup.name },
        { title: "Status", cell: (backup) => <Status health={backupHealth(backup, problems)} /> },
        { title: "Location", optional: true, grow: true, mono: true, cell: (backup) => backup.location },
        { title: "Size", numeric: true, optional: true, cell: (backup) => formatBytes(backup.stored_bytes) },
        { title: "Last backup", numeric: true, cell: (backup) => <Ago value={backup.recovery_point} /> },
      ]}
    />
  );
}

function NodePanel({ id, cluster }: { id: string; cluster: Loaded<ClusterStatus> }) {
  const gesta = useGesta();
  const node = cluster.data?.nodes.find((one) => one.node_id === id);
  const [confirming, setConfirming] = useState(false);
  const [outcome, setOutcome] = useState("");
  const change = async (verb: "drain" | "undrain") => {
    setOutcome("");
    await send("post", `/v1/cluster/nodes/{node}/${verb}`, { node: id });
    setOutcome(verb === "drain" ? `Started to move leadership off ${id}.` : `${id} can lead shards again.`);
    cluster.refresh();
  };
  const drain = useAction(() => change("drain"));
  const undrain = useAction(() => change("undrain"));
  const footer =
    node?.state === "draining" ? (
      <Button needs={{ action: "operate" }} busy={undrain.pending} onClick={() => undrain.run()}>
        Undrain
      </Button>
    ) : (
      <Button needs={{ action: "operate" }} disabled={cluster.data?.nodes.length === 1 && "No other node can take over."} onClick={() => (drain.reset(), setConfirming(true))}>
        Drain…
      </Button>
    );
  return (
    <SidePanel title={id} meta={node && <Status health={nodeHealth(node)} />} footer={node && footer} onClose={close}>
      <ErrorNotice error={undrain.error} />
      {outcome && <Notice tone="ok">{outcome}</Notice>}
      <Async query={cluster}>{(data) => (node ? <NodeDetails node={node} cluster={data} /> : <Empty icon={SearchX} title="No such node" />)}</Async>
      {confirming && (
        <Confirm title={`Drain ${id}`} verb="Drain node" action={drain} onClose={() => setConfirming(false)}>
          <p>The node hands over the shards that it leads and receives no new replicas. It keeps its data and continues to replicate.</p>
          <Command gesta={gesta("cluster drain", [id])} />
        </Confirm>
      )}
    </SidePanel>
  );
}

function NodeDetails({ node, cluster }: { node: ClusterNode; cluster: ClusterStatus }) {
  const remote = node.node_id !== cluster.node_id;
  const hosted = cluster.groups.flatMap((group) => replicas(cluster, group).flatMap((replica) => (replica.node === node ? [{ ...replica, shard: group.shard }] : [])));
  const address = (text: string) => (text ? <code>{text}</code> : undefined);
  return (
    <>
      {node.state === "silent" ? (
        <Notice tone="error">The node is not responding. Check that its process is running and that the other nodes can reach its peer address.</Notice>
      ) : (
        node.reasons.map((reason) => (
          <Notice key={reason} tone={node.state === "not_ready" ? "error" : "warning"}>
            <Message text={sentence(reason)} />
          </Notice>
        ))
      )}
      <Section title="Load">
        <Facts
          facts={[
            ["Appends", reported(node, formatRate(node.appends_per_second))],
            ["Append latency", reported(node, formatDuration(node.append_latency_seconds))],
            ["CPU", reported(node, `${node.processors.toFixed(2)} cores`)],
            ["Memory", reported(node, formatBytes(node.memory_bytes))],
            ["Disk", reported(node, <Disk node={node} />)],
            ["Minimum free disk", reported(node, formatBytes(node.disk_floor_bytes))],
            remote && [`Round trip from ${cluster.node_id}`, reported(node, formatDuration(node.round_trip_seconds))],
            remote && ["Clock difference", reported(node, formatDuration(Math.abs(node.clock_offset_seconds)))],
          ]}
        />
      </Section>
      <Section title="Replicas">
        <Table
          label="Replicas"
          rows={hosted}
          rowKey={(replica) => replica.shard}
          href={(replica) => href(["cluster"], { shard: replica.shard })}
          columns={[
            { title: "Shard", cell: (replica) => groupTitle(replica.shard) },
            { title: "Role", grow: true, cell: (replica) => <Role replica={replica} /> },
            { title: "Lag", numeric: true, cell: (replica) => formatNumber(replica.lag) },
          ]}
        />
      </Section>
      <Section title="Process">
        <Facts
          facts={[
            ["Version", node.version || dash],
            ["Zone", node.zone || undefined],
            ["Started", reported(node, <Ago value={node.started} />)],
            ["Last report", <Ago value={node.heard} />],
            ["HTTP", address(node.http_address)],
            ["gRPC", address(node.grpc_address)],
            ["Peer", address(node.peer_address)],
          ]}
        />
      </Section>
    </>
  );
}

function Role({ replica }: { replica: Replica }) {
  if (isDown(replica)) return <Badge tone="error">{replica.role}</Badge>;
  return replica.role === "Leader" ? (
    <Badge tone="info" icon={Crown}>
      Leader
    </Badge>
  ) : (
    <>{replica.role}</>
  );
}

function ShardPanel({ shard, cluster }: { shard: number; cluster: Loaded<ClusterStatus> }) {
  const group = cluster.data?.groups.find((one) => one.shard === shard);
  const members = cluster.data && group ? replicas(cluster.data, group) : [];
  const transfer = useAction(async (_, node: string) => {
    await send("post", "/v1/shards/{shard}/transfer", { shard }, { node_id: node });
    cluster.refresh();
    return node;
  });
  const control = ({ role, node }: Replica) =>
    role === "Follower" && (
      <Button needs={{ action: "operate" }} disabled={transfer.pending} onClick={() => transfer.run(node.node_id)}>
        Make leader
      </Button>
    );
  const details = (group: Group) => (
    <>
      {members.map(
        ({ node, stopped }) =>
          stopped && (
            <Notice key={node.node_id} tone="error">
              <Message text={sentence(`the replica on ${node.node_id} has stopped: ${stopped}`)} />
            </Notice>
          ),
      )}
      <Facts facts={[shard === 0 && ["Stores", "Topics, resources, tokens and cursors"], ["Leader", group.leader || dash], ["Tolerates", tolerates(group)]]} />
      <Section title="Replicas">
        <Table
          label="Replicas"
          rows={members}
          rowKey={(replica) => replica.node.node_id}
          columns={[
            { title: "Node", cell: ({ node }) => <a href={nodeLink(node.node_id)}>{node.node_id}</a> },
            { title: "Role", grow: true, cell: (replica) => <Role replica={replica} /> },
            { title: "Lag", numeric: true, cell: (replica) => formatNumber(replica.lag) },
            { title: "Leadership", numeric: true, cell: control },
          ]}
        />
        <p class="label">Lag is in log entries.</p>
      </Section>
    </>
  );
  return (
    <SidePanel title={groupTitle(shard)} meta={group && <Status health={groupHealth(group)} />} onClose={close}>
      <ErrorNotice error={transfer.error} />
      {transfer.result &&
        (transfer.result === group?.leader ? (
          <Notice tone="ok">{`${transfer.result} now leads ${groupName(shard)}.`}</Notice>
        ) : (
          <Notice tone="info">Waiting for {transfer.result} to become the leader…</Notice>
        ))}
      <Async query={cluster}>{() => (group ? details(group) : <Empty icon={SearchX} title="No such shard" />)}</Async>
    </SidePanel>
  );
}

function BackupPanel({ name, backups }: { name: string; backups: Loaded<{ backups: Backup[] }> }) {
  const problems = useProblems();
  const backup = backups.data?.backups.find((one) => one.name === name);
  const health = backup && backupHealth(backup, problems);
  const details = (backup: Backup) => (
    <>
      {backup.reason && (
        <Notice tone={health && needsAttention(health) ? health.tone : "info"}>
          <Message text={sentence(backup.reason)} />
        </Notice>
      )}
      <Facts
        facts={[
          ["Location", <code>{backup.location}</code>],
          ["Restorable from", <Time value={backup.oldest} style="seconds" />],
          ["Restorable to", <Time value={backup.recovery_point} style="seconds" />],
          backup.gaps > 0 && ["Gaps", formatNumber(backup.gaps)],
          ["Size", formatBytes(backup.stored_bytes)],
          ["Not uploaded yet", backup.pending_bytes > 0 || ["running", "uploading"].includes(backup.state) ? formatBytes(backup.pending_bytes) : "Unknown"],
          ["Last verified", backup.verified ? <Ago value={backup.verified} /> : "Never"],
          backup.damaged_objects > 0 && ["Missing or corrupt objects", formatNumber(backup.damaged_objects)],
          ["Timeline", <code>{backup.timeline || dash}</code>],
        ]}
      />
    </>
  );
  return (
    <SidePanel title={name} meta={health && <Status health={health} />} onClose={close}>
      <Async query={backups}>{() => (backup ? details(backup) : <Empty icon={SearchX} title="No such backup" />)}</Async>
    </SidePanel>
  );
}
