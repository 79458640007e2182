import type { ComponentType } from "preact";
import { Cluster, Flows, Handlers, Overview, Resources } from "../ops";
import { Search } from "../search";
import { Sql } from "../sql";
import { Topics } from "../topics";

export interface View {
  /** The first segment of the route. The empty path is the start page. */
  path: string;
  label: string;
  /** It reads the rest of the route with useRoute. */
  component: ComponentType;
}

/** The views, in the order of the navigation bar. */
export const views: [View, ...View[]] = [
  { path: "", label: "Overview", component: Overview },
  { path: "topics", label: "Topics", component: Topics },
  { path: "search", label: "Search", component: Search },
  { path: "sql", label: "SQL", component: Sql },
  { path: "flows", label: "Flows", component: Flows },
  { path: "handlers", label: "Handlers", component: Handlers },
  { path: "cluster", label: "Cluster", component: Cluster },
  { path: "resources", label: "Resources", component: Resources },
];
