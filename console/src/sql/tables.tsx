import { History } from "lucide";
import type { JSX } from "preact";
import type { Result } from "../api/client";
import { useGet } from "../api/hooks";
import { visible } from "../lib/text";
import { Async, Badge, Panel } from "../ui";
import { queryLink } from "./link";

type Table = Result<"/v1/query/tables">["tables"][number];

/** Lists the tables and their columns. The links of the tables that can be queried as of point keep it. */
export function Tables({ point }: { point: string }): JSX.Element {
  const tables = useGet("/v1/query/tables", {});
  return (
    <Panel title="Tables" class="sql-tables">
      <Async query={tables}>
        {({ tables }) =>
          tables.map((table) => (
            <Entry key={table.name} table={table} view={tables.find(({ name }) => name === table.history_of)} point={point} />
          ))
        }
      </Async>
    </Panel>
  );
}

/** One table. If it is the history of a view, it omits the view's columns. */
function Entry({ table, view, point }: { table: Table; view: Table | undefined; point: string }): JSX.Element {
  const hasPast = table.history || table.name === "events";
  const columns = table.columns.filter(({ name }) => !view?.columns.some((column) => column.name === name));
  return (
    <div>
      <div class="sql-table-name">
        <a href={queryLink(`select * from "${table.name}" limit 100`, hasPast ? point : "")}>{table.name}</a>
        {hasPast && (
          <Badge tone="info" icon={History}>
            history
          </Badge>
        )}
      </div>
      {view && <p class="label">Every version of the rows of {view.name}, with its columns and these:</p>}
      <dl>
        {columns.map((column) => (
          <div key={column.name}>
            <dt class="mono truncate">{visible(column.name)}</dt>
            <dd class="label">{column.type}</dd>
          </div>
        ))}
      </dl>
    </div>
  );
}
