import { SearchX } from "lucide";
import { useState } from "preact/hooks";
import { pollInterval, useGet } from "../api/hooks";
import { dash, formatNumber, formatRate, plural } from "../lib/format";
import { hrefWith, navigate, topicLink, useRoute } from "../lib/router";
import { Async, Button, Command, Empty, Page, Panel, Sparkline, Table, Time } from "../ui";

export function TopicList() {
  const prefix = useRoute().query.get("prefix") ?? "";
  const [limit] = useState(200);
  const topics = useGet("/v1/topics", { prefix, limit, activity: true }, { poll: pollInterval });
  return (
    <Page title="Topics" meta={topics.data && plural(topics.data.topics.length, "topic")}>
      <Panel flush>
        <Async query={topics}>
          {(data) =>
            data.topics.length > 0 ? (
              <Table
                label="Topics"
                rows={data.topics}
                rowKey={(topic) => topic.name}
                href={(topic) => topicLink(topic.name)}
                columns={[
                  { title: "Name", grow: true, cell: (topic) => topic.name },
                  { title: "Last 5 minutes", optional: true, cell: (topic) => (topic.activity ? <Sparkline values={topic.activity.counts} /> : dash) },
                  { title: "Rate", numeric: true, cell: (topic) => formatRate(topic.activity?.events_per_second) },
                  { title: "Events", numeric: true, cell: (topic) => formatNumber(topic.events) },
                  { title: "Created", optional: true, cell: (topic) => <Time value={topic.created} style="seconds" /> },
                ]}
              />
            ) : prefix ? (
              <Empty icon={SearchX} title="No matching topics">
                <Button onClick={() => navigate(hrefWith({ prefix: undefined }))}>Clear filters</Button>
              </Empty>
            ) : (
              <Empty title="No topics yet">
                <Command gesta={`gesta append orders/42 OrderPlaced '{"total": 12}'`} />
              </Empty>
            )
          }
        </Async>
      </Panel>
    </Page>
  );
}
