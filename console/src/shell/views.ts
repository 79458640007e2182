import type { ComponentType } from "preact";
import { Topics } from "../topics";

export interface View {
  /** The first segment of the route. The empty path is the start page. */
  path: string;
  label: string;
  /** It reads the rest of the route with useRoute. */
  component: ComponentType;
}

/** The views, in the order of the navigation bar. */
export const views: [View, ...View[]] = [{ path: "topics", label: "Topics", component: Topics }];
