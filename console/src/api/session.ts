import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { commandLine, matches } from "../lib/text";
import type { Result } from "./client";

export type Identity = Result<"/v1/whoami">;

/** The caller and the node. The shell keeps both up to date. */
export interface Session {
  identity?: Identity;
  status?: Result<"/v1/status">;
  /** The node's gRPC address, if the caller may see it. */
  address?: string;
}

export const SessionContext = createContext<Session>({});

export const useSession = (): Session => useContext(SessionContext);

/**
 * Returns the cluster's display name, or the start of its ID if it has no name. The ID of a restored copy keeps its
 * suffix, which alone distinguishes it from the original.
 */
export function useClusterName(): string {
  const { status } = useSession();
  return status?.cluster_name || (status?.cluster_id.replace(/^(.{8})[^-]*/, "$1") ?? "");
}

/**
 * Returns a function that builds a gesta command for this cluster. That function returns undefined if an argument
 * contains U+0000, at which the shell would truncate it.
 */
export function useGesta(): (subcommand: string, args: string[], flags?: string[]) => string | undefined {
  const { address } = useSession();
  return (subcommand, args, flags = []) => {
    if (args.some((arg) => arg.includes("\0"))) return undefined;
    const options = address ? [...flags, "--addr", address] : flags;
    return commandLine("gesta", ...subcommand.split(" "), ...(args.some((arg) => arg.startsWith("-")) ? [...options, "--", ...args] : [...args, ...options]));
  };
}

/** A permission that an operation requires. Without a topic, subscription or source, it is required for the cluster. */
export interface Need {
  action: "read" | "append" | "execute" | "operate" | "observe" | "admin";
  topic?: string;
  subscription?: string;
  source?: string;
  /** The permission on any one topic suffices. */
  anyTopic?: boolean;
}

/** Reports whether the caller has a permission. This only guides the user interface; the server decides. */
export function permits(identity: Identity | undefined, { action, topic, subscription, source, anyTopic }: Need): boolean {
  return (identity?.permissions ?? []).some((granted) => {
    if (granted.action !== action) return false;
    if (topic !== undefined) return granted.topics.some((pattern) => matches(pattern, topic));
    if (granted.cluster || anyTopic) return true;
    if (subscription !== undefined) return granted.subscriptions.some((pattern) => matches(pattern, subscription));
    return source !== undefined && granted.sources.some((pattern) => matches(pattern, source));
  });
}

export const useCan = (need: Need): boolean => permits(useSession().identity, need);

/** Returns a sentence such as "Requires the append permission on topic orders." */
export function describeNeed({ action, ...scope }: Need): string {
  const on = Object.entries(scope).find(([, name]) => typeof name === "string");
  return `Requires the ${action} permission${on ? ` on ${on.join(" ")}` : ""}.`;
}
