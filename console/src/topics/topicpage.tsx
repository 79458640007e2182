import { Plus, TextSearch } from "lucide";
import type { ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import { pollInterval, useGet } from "../api/hooks";
import { formatRate, plural } from "../lib/format";
import { href, topicLink } from "../lib/router";
import { visible } from "../lib/text";
import { Button, LinkButton, Page, Tabs } from "../ui";
import { AppendDialog } from "./write";

/** Returns a topic with its recent activity, or undefined while it is unknown. */
export function useTopic(name: string) {
  const list = useGet("/v1/topics", { prefix: name, limit: 1, activity: true }, { poll: pollInterval });
  return list.data?.topics.find((topic) => topic.name === name);
}

interface TopicPageProps {
  name: string;
  topic: ReturnType<typeof useTopic>;
  tab: "events" | "streams";
  aside?: ComponentChildren;
  children: ComponentChildren;
}

/** The frame of a topic's views. */
export function TopicPage({ name, topic, tab, aside, children }: TopicPageProps) {
  const [appending, setAppending] = useState(false);
  const facts = topic && [
    plural(topic.events, "event"),
    topic.activity && formatRate(topic.activity.events_per_second),
    topic.partitions.length > 1 && plural(topic.partitions.length, "partition"),
    topic.kafka && `stored in Kafka topic ${topic.kafka}`,
  ];
  const actions = (
    <>
      <LinkButton icon={TextSearch} label="Find text in this topic" href={href(["search"], { topic: name })} />
      <Button variant="primary" icon={Plus} needs={{ action: "append", topic: name }} onClick={() => setAppending(true)}>
        Append
      </Button>
    </>
  );
  return (
    <Page title={visible(name)} crumbs={[{ label: "Topics", href: href(["topics"]) }]} meta={facts?.filter(Boolean).join(" · ")} actions={actions} aside={aside} fill>
      <Tabs
        label="Topic"
        tabs={[
          { label: "Events", href: topicLink(name), current: tab === "events" },
          { label: "Streams", href: href(["topics", name, "streams"]), current: tab === "streams" },
        ]}
      />
      {children}
      {appending && <AppendDialog topic={name} onClose={() => setAppending(false)} />}
    </Page>
  );
}
