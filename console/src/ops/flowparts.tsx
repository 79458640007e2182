import { FileCode, Pause, Play } from "lucide";
import { Fragment } from "preact";
import { send } from "../api/client";
import { useAction, type Loaded } from "../api/hooks";
import { useCan } from "../api/session";
import { topicLink } from "../lib/router";
import { Button, LinkButton } from "../ui";
import { resourceLink, type Definition, type Source, type Subscription } from "./model";
import type { FlowList } from "./queries";

export interface PanelProps {
  name: string;
  flows: Loaded<FlowList>;
  onClose: () => void;
}

/** Links to the topics that a flow reads or writes. It returns undefined if there are none. */
export function topicLinks(definition: Definition | undefined, side: "input" | "output") {
  const [topics = [], patterns = []] = [definition?.[`${side}s`], definition?.[`${side}_patterns`]];
  if (topics.length === 0) return patterns.length > 0 ? `${patterns.join(", ")} (no such topic yet)` : undefined;
  return topics.map((topic, index) => (
    <Fragment key={topic}>
      {index > 0 && ", "}
      <a href={topicLink(topic)}>{topic}</a>
    </Fragment>
  ));
}

/** Pauses or resumes a flow, and then calls refresh. */
export function usePause(kind: "source" | "subscription", name: string, refresh: () => void) {
  return useAction(async (_, verb: "pause" | "resume") => {
    await (kind === "source" ? send("post", `/v1/sources/{name}/${verb}`, { name }, {}) : send("post", `/v1/subscriptions/{name}/${verb}`, { name }, {}));
    refresh();
    return verb === "pause" ? `Paused ${name}.` : `Resumed ${name}.`;
  });
}

export function PauseButton({ flow, action, onRun }: { flow: Source | Subscription; action: ReturnType<typeof usePause>; onRun?: () => void }) {
  const common = (verb: "pause" | "resume") => ({ needs: { action: "operate", [flow.kind]: flow.name } as const, busy: action.pending, onClick: () => (onRun?.(), action.run(verb)) });
  // Resuming also clears the error that stopped a flow.
  return ["paused", "stopped"].includes(flow.state) ? (
    <Button variant="primary" icon={Play} {...common("resume")}>
      Resume
    </Button>
  ) : (
    <Button icon={Pause} {...common("pause")}>
      Pause
    </Button>
  );
}

/** Links to a flow's resource, if the caller may see it. Built-in flows have none. */
export function DefinitionLink({ flow }: { flow: Source | Subscription }) {
  if (!useCan({ action: "admin" }) || flow.name.includes("@") || flow.definition?.type === "kafka_backed") return null;
  return (
    <LinkButton icon={FileCode} href={resourceLink(flow.kind, flow.name)}>
      Definition
    </LinkButton>
  );
}
