import { Link, Play, Table2 } from "lucide";
import { useEffect, useRef, useState } from "preact/hooks";
import type { ApiError } from "../api/client";
import { useGet, useQuery } from "../api/hooks";
import { formatNumber, plural } from "../lib/format";
import { absolute, href, navigate, useRoute } from "../lib/router";
import { visible } from "../lib/text";
import { Async, Button, CopyButton, Empty, Failure, Loading, Notice, Page, Panel } from "../ui";
import { Chart, fitsChart, Grid } from "./grid";
import { runQuery, type QueryResult } from "./result";
import "./sql.css";

const example = "select type, count(*) as events\nfrom events\ngroup by type\norder by events desc";

const queryLink = (sql: string) => href(["sql"], { q: sql });

/** The SQL page. The statement that was run last is in the URL. */
export function Sql() {
  const sql = useRoute().query.get("q") ?? "";
  const [draft, setDraft] = useState(sql || example);
  const [runs, setRuns] = useState(0);
  const editor = useRef<HTMLTextAreaElement>(null);
  const query = useQuery(sql ? `${runs} ${sql}` : null, (signal) => runQuery(sql, signal));
  useEffect(() => setDraft(sql || example), [sql]);
  useEffect(() => {
    const at = draft === sql ? mistakeIndex(sql, query.error) : undefined;
    if (at === undefined) return;
    editor.current?.focus();
    editor.current?.setSelectionRange(at, at + (/^[\p{L}\d_.]+/u.exec(sql.slice(at))?.[0].length ?? 1));
  }, [query.error]);

  const run = (event: Event) => {
    event.preventDefault();
    navigate(queryLink(draft));
    setRuns(runs + 1);
  };
  return (
    <Page title="SQL" meta="Read-only queries over views and events">
      <div class="sql">
        <div class="stack">
          <form class="stack" onSubmit={run}>
            <textarea
              ref={editor}
              class="input mono"
              aria-label="Statement"
              rows={6}
              spellcheck={false}
              autocapitalize="off"
              value={draft}
              onInput={(event) => setDraft(event.currentTarget.value)}
              onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && run(event)}
            />
            <div class="inline">
              <Button submit variant="primary" icon={Play} disabled={!draft.trim()}>
                Run
              </Button>
              <CopyButton icon={Link} text={absolute(queryLink(draft))}>
                Copy link
              </CopyButton>
              <span class="label wide-only">Ctrl+Enter runs the statement</span>
            </div>
          </form>
          {query.error ? <Failure error={query.error} retry={query.refresh} /> : query.data ? <Result result={query.data} /> : sql && <Loading />}
        </div>
        <Tables />
      </div>
    </Page>
  );
}

/** Converts the position of a mistake from bytes to an index in the statement. */
function mistakeIndex(sql: string, error: ApiError | undefined): number | undefined {
  const offset = error?.details.sql_offset;
  return offset === undefined ? undefined : new TextDecoder().decode(new TextEncoder().encode(sql).subarray(0, Number(offset))).length;
}

function Result({ result }: { result: QueryResult }) {
  const shown = result.rows.length < result.count ? `The first ${formatNumber(result.rows.length)} of ` : "";
  return (
    <>
      {result.warnings.map((warning) => (
        <Notice key={warning} tone="warning">
          {visible(warning)}
        </Notice>
      ))}
      {fitsChart(result) && (
        <Panel title="Chart">
          <Chart result={result} />
        </Panel>
      )}
      <Panel title="Result" meta={`${shown}${plural(result.count, "row")} in ${formatNumber(Math.ceil(result.milliseconds))} ms`} class="sql-result" flush>
        {result.count > 0 ? <Grid result={result} /> : <Empty icon={Table2} title="No rows" />}
      </Panel>
    </>
  );
}

function Tables() {
  const tables = useGet("/v1/query/tables", {});
  return (
    <Panel title="Tables" class="sql-tables">
      <Async query={tables}>
        {({ tables }) =>
          tables.map(({ name, columns }) => (
            <div key={name}>
              <a href={queryLink(`select * from "${name}" limit 100`)}>{name}</a>
              <dl>
                {columns.map((column) => (
                  <div key={column.name}>
                    <dt class="mono truncate">{visible(column.name)}</dt>
                    <dd class="label">{column.type}</dd>
                  </div>
                ))}
              </dl>
            </div>
          ))
        }
      </Async>
    </Panel>
  );
}
