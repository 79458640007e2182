import { useRoute } from "../lib/router";
import { NotFound } from "../ui";
import { EventsPage } from "./eventspage";
import { StreamList, TopicList } from "./lists";
import { StreamPage } from "./streampage";
import "./topics.css";

export function Topics() {
  const { path, query } = useRoute();
  const [, topic, view] = path;
  if (topic === undefined) return <TopicList />;
  if (view === undefined) return <EventsPage key={topic} topic={topic} />;
  if (view === "streams") return <StreamList key={topic} topic={topic} />;
  const key = query.get("key") ?? "";
  return view === "stream" ? <StreamPage key={`${topic}/${key}`} stream={{ topic, key }} /> : <NotFound />;
}
