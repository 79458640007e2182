import { streamLink } from "../lib/router";
import { keyLabel, visible } from "../lib/text";
import { Table, Time } from "../ui";
import { cellText, isNumeric, type QueryResult } from "./result";

const maxCellLength = 2000;

/** The rows of a result. A view's key, or a key next to a topic, links to its stream. */
export function Grid({ result }: { result: QueryResult }) {
  const topicColumn = result.columns.findIndex((column) => column.name === "topic");
  const columns = result.columns.map(({ name, type, key_of }, index) => ({
    title: visible(name),
    numeric: isNumeric(result, index),
    mono: type === "json",
    cell: (at: number) => {
      const row = result.rows[at] ?? [];
      const text = cellText(row[index]);
      if (row[index] === "null") return <span class="muted">NULL</span>;
      const topic = key_of ?? (name === "key" && row[topicColumn]?.startsWith('"') ? cellText(row[topicColumn]) : undefined);
      if (topic) return <a href={streamLink(topic, text)}>{keyLabel(text)}</a>;
      if (type === "timestamp") return <Time value={text} style="seconds" />;
      const shown = visible((type === "json" ? (row[index] ?? "") : text).slice(0, maxCellLength));
      return <span title={shown.length > 40 ? shown : undefined}>{shown}</span>;
    },
  }));
  return <Table label="Result" columns={columns} rows={[...result.rows.keys()]} rowKey={(at) => at} />;
}

const maxBars = 100;

/** Reports whether a result is a short list of labels and numbers. */
export const fitsChart = (result: QueryResult): boolean => result.columns.length === 2 && result.count > 1 && result.count <= maxBars && isNumeric(result, 1);

/** A bar for each row. The grid has the same data for screen readers. */
export function Chart({ result }: { result: QueryResult }) {
  const values = result.rows.map((row) => Number(cellText(row[1]))).map((value) => (Number.isFinite(value) ? value : 0));
  const low = Math.min(0, ...values);
  const percent = (value: number) => `${(100 * value) / (Math.max(0, ...values) - low || 1)}%`;
  return (
    <div class="sql-chart" role="img" aria-label={`Bar chart of ${result.columns[1]?.name} by ${result.columns[0]?.name}`}>
      {values.map((value, index) => {
        const [label, number] = (result.rows[index] ?? []).map((cell) => (cell === "null" ? "NULL" : visible(cellText(cell).slice(0, maxCellLength))));
        return (
          <div key={index}>
            <span class="truncate">{label}</span>
            <span>
              <span class="sql-bar" style={{ marginLeft: percent(Math.min(value, 0) - low), width: percent(Math.abs(value)) }} />
            </span>
            <span class="numeric">{number}</span>
          </div>
        );
      })}
    </div>
  );
}
