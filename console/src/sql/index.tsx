import { Link, Play, Table2, Undo2 } from "lucide";
import { useEffect, useLayoutEffect, useRef, useState } from "preact/hooks";
import type { ApiError } from "../api/client";
import { useQuery } from "../api/hooks";
import { formatNumber, plural } from "../lib/format";
import { absolute, navigate, useRoute } from "../lib/router";
import { timeZone } from "../lib/settings";
import { visible } from "../lib/text";
import { timeHelp } from "../topics/timeinput";
import { Button, CopyButton, Empty, Failure, Loading, Notice, Page, Panel } from "../ui";
import { Chart, fitsChart, Grid } from "./grid";
import { queryLink } from "./link";
import { formatPoint, linkPoint, parsePoint, PastNotice, PointInput, queryPoint } from "./point";
import { runQuery, type QueryResult } from "./result";
import "./sql.css";
import { Tables } from "./tables";

const example = "select type, count(*) as events\nfrom events\ngroup by type\norder by events desc";

/** The SQL page. The statement that was run last, and the point as of which it ran, are in the URL. */
export function Sql() {
  const route = useRoute();
  const sql = route.query.get("q") ?? "";
  const point = route.query.get("at") ?? "";
  const [draft, setDraft] = useState(sql || example);
  const [typedPoint, setTypedPoint] = useState<string>();
  const [badPoint, setBadPoint] = useState(false);
  const [runs, setRuns] = useState(0);
  const editor = useRef<HTMLTextAreaElement>(null);
  const at = point ? queryPoint(point) : undefined;
  const query = useQuery(sql ? JSON.stringify([runs, sql, at]) : null, (signal) => runQuery(sql, at, signal));
  useEffect(() => setDraft(sql || example), [sql]);
  useLayoutEffect(() => editPoint(undefined), [point, runs, timeZone.value]);
  useEffect(() => {
    const start = draft === sql ? mistakeIndex(sql, query.error) : undefined;
    if (start === undefined) return;
    editor.current?.focus();
    editor.current?.setSelectionRange(start, start + (/^[\p{L}\d_.]+/u.exec(sql.slice(start))?.[0].length ?? 1));
  }, [query.error]);

  function editPoint(text: string | undefined): void {
    setTypedPoint(text);
    setBadPoint(false);
  }
  const draftPoint = typedPoint === undefined ? point : parsePoint(typedPoint);
  // A link has the time that a relative one resolved to, so that it shows the same result later.
  const sharedPoint = draftPoint === point && query.data?.at ? linkPoint(query.data.at) : draftPoint;
  const runAsOf = (chosen: string) => {
    navigate(queryLink(draft, chosen));
    setRuns(runs + 1);
  };
  const run = (event: Event) => {
    event.preventDefault();
    if (draftPoint === undefined) setBadPoint(true);
    else runAsOf(draftPoint);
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
              <CopyButton icon={Link} text={absolute(queryLink(draft, sharedPoint ?? point))}>
                Copy link
              </CopyButton>
              <span class="label wide-only">Ctrl+Enter runs the statement</span>
              <div class="inline sql-time">
                {point && (
                  <Button icon={Undo2} onClick={() => runAsOf("")}>
                    Return to the present
                  </Button>
                )}
                <PointInput
                  text={typedPoint ?? formatPoint(point)}
                  invalid={badPoint || (typedPoint === undefined && query.error?.field === "at")}
                  onInput={editPoint}
                />
              </div>
            </div>
            {badPoint && (
              <p class="field-note error sql-time" role="alert">
                {timeHelp}
              </p>
            )}
          </form>
          {query.error ? <Failure error={query.error} retry={query.refresh} /> : query.data ? <Result result={query.data} /> : sql && <Loading />}
        </div>
        <Tables point={point} />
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
      {result.at && <PastNotice at={result.at} />}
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
