import { ChevronRight, CircleCheck } from "lucide";
import { useGet } from "../api/hooks";
import { formatAgo, formatNumber } from "../lib/format";
import { href, topicLink } from "../lib/router";
import { sentence } from "../lib/text";
import { ErrorNotice, Icon, Loading, Panel, toneIcons } from "../ui";
import { flowLink, nodeLink, resourceLink, type Problem } from "./model";
import { Message } from "./parts";
import { live } from "./queries";

/** Returns the page on which an operator can examine a problem's subject. */
function problemLink({ code, kind, subject }: Problem): string {
  switch (kind) {
    case "node":
    case "replica":
    case "certificate":
      return nodeLink(subject.replace(/\/.*/, ""));
    case "shard":
    case "backup":
      return href(["cluster"], { [kind]: subject });
    case "source":
    case "subscription":
      return flowLink(kind, subject);
    case "entity":
      return code.startsWith("actions_") ? flowLink("subscription", `@actions.${subject}`) : ["handler_failing", "commands_failing", "no_fitting_build", "command_field_dropped", "event_field_ignored", "rollback_limited"].includes(code) ? href(["handlers"]) : topicLink(subject);
    case "topic":
      return topicLink(subject);
    case "schema":
      return href(["resources", "schemas"], { schema: subject === "(none)" ? undefined : subject });
    case "view":
      return resourceLink(kind, subject);
    case "resource":
      return href(["resources", ...subject.split("/")]);
    case "token":
      return href(["access"]);
    default:
      return href(["cluster"]);
  }
}

/** Lists the cluster's problems. It reports that there are none only if the last request has succeeded. */
export function Problems() {
  const { data, error, refresh } = useGet("/v1/problems", {}, live);
  const problems = data?.problems ?? [];
  const failed = error && (error.code !== "unreachable" || !data);
  if (data && !error && problems.length === 0) {
    return (
      <section class="verdict tone-ok" aria-label="Problems">
        <Icon icon={CircleCheck} />
        <div>
          <h2>No problems found</h2>
          <p class="muted">Every node has checked its requests, its background work and what a failover needs.</p>
        </div>
      </section>
    );
  }
  return (
    <Panel title="Problems" meta={problems.length > 0 && `${formatNumber(problems.length)} ${problems.length === 1 ? "needs" : "need"} attention`} flush>
      {failed && (
        <div class="failed-check">
          <strong>Cannot list the problems</strong>
          <ErrorNotice error={error} retry={refresh} />
        </div>
      )}
      {problems.length > 0 ? (
        <ul class="problems">
          {problems.map((problem) => (
            <Row key={`${problem.code} ${problem.subject}`} problem={problem} />
          ))}
        </ul>
      ) : (
        !failed && <Loading rows={1} />
      )}
    </Panel>
  );
}

function Row({ problem }: { problem: Problem }) {
  const tone = problem.severity === "warning" ? "warning" : "error";
  return (
    <li class={`tone-${tone}`}>
      <a href={problemLink(problem)}>
        <span class="problem-tone">
          <Icon icon={toneIcons[tone]} />
          {tone === "error" ? "Error" : "Warning"}
        </span>
        <span class="problem-subject truncate">
          <span class="muted">{problem.kind.replace(/^./, (first) => first.toUpperCase())}</span> <strong>{problem.subject}</strong>
        </span>
        <span class="problem-text">
          <Message text={sentence(problem.cause)} />{" "}
          <span class="problem-remedy muted">
            <Message text={sentence(problem.remedy)} /> <code>{problem.code}</code>, began {formatAgo(problem.since)}
          </span>
        </span>
        <Icon icon={ChevronRight} class="problem-arrow" />
      </a>
    </li>
  );
}
