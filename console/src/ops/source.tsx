import { SearchX } from "lucide";
import { formatBytes, formatDuration, formatNumber } from "../lib/format";
import { Ago, Async, Empty, ErrorNotice, Facts, Notice, SidePanel, Table, TextView } from "../ui";
import { DefinitionLink, PauseButton, topicLinks, usePause, type PanelProps } from "./flowparts";
import { needsAttention, sum, typeName, type Source } from "./model";
import { Message, Section, Status } from "./parts";
import { diagnoseSource } from "./diagnosis";

export function SourcePanel({ name, flows, onClose }: PanelProps) {
  const source = flows.data?.sources.find((one) => one.name === name);
  const pause = usePause("source", name, flows.refresh);
  return (
    <SidePanel
      title={name}
      onClose={onClose}
      meta={
        source && (
          <>
            <Status health={source.health} />
            <span>Source · {typeName(source)}</span>
          </>
        )
      }
      footer={
        source && (
          <>
            <PauseButton flow={source} action={pause} />
            <DefinitionLink flow={source} />
          </>
        )
      }
    >
      <ErrorNotice error={pause.error} />
      {pause.result && <Notice tone="ok">{pause.result}</Notice>}
      <Async query={flows}>{() => (source ? <Details source={source} /> : <Empty icon={SearchX} title="No such source" />)}</Async>
    </SidePanel>
  );
}

function Details({ source }: { source: Source }) {
  const { shards, definition } = source;
  const diagnosis = diagnoseSource(source);
  const retained = sum(shards, (shard) => shard.held_bytes);
  const tables = shards.flatMap((shard) => shard.tables);
  const counted = source.state !== "paused"; // a paused source reports zeros
  const failed = shards.find((shard) => shard.last_error);
  return (
    <>
      {diagnosis && (
        <Notice tone={needsAttention(source.health) ? source.health.tone : "info"}>
          <Message text={diagnosis} />
        </Notice>
      )}
      {source.state === "paused" && definition?.type === "postgres" && <Notice tone="warning">PostgreSQL retains its write-ahead log while the source is paused, which can fill its disk.</Notice>}
      <Section title="Ingestion">
        <Facts
          facts={[
            ["Reads", topicLinks(definition, "input")],
            ["Writes", topicLinks(definition, "output")],
            ["Phase", [...new Set(shards.map((shard) => shard.phase))].join(", ") || undefined],
            ["Lag", formatDuration(source.lagSeconds)],
            retained > 0 && ["Retained upstream", formatBytes(retained)],
            counted && ["Events written", formatNumber(sum(shards, (shard) => shard.events))],
            counted && ["Changes refused", formatNumber(sum(shards, (shard) => shard.refused))],
            !!failed?.failed && ["Last failure", <Ago value={failed.failed} />],
          ]}
        />
        {counted && <p class="label">Counts restart with each leader.</p>}
      </Section>
      {failed && (
        <Section title="Last error">
          <TextView text={failed.last_error} />
        </Section>
      )}
      {tables.length > 0 && (
        <Section title="Snapshot">
          <Table
            label="Snapshot"
            rows={tables}
            rowKey={(table) => table.table}
            columns={[
              { title: "Table", grow: true, cell: (table) => table.table },
              { title: "State", cell: (table) => table.state },
              { title: "Rows", numeric: true, cell: (table) => formatNumber(table.rows_read) + (table.state !== "done" && table.rows_total ? ` of ${formatNumber(table.rows_total)}` : "") },
            ]}
          />
        </Section>
      )}
    </>
  );
}
