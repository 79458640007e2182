import { href } from "../lib/router";

/** Returns the link that runs a statement as of a point, or for the present if the point is empty. */
export const queryLink = (sql: string, point: string): string => href(["sql"], { q: sql, at: point || undefined });
