import { plural } from "../lib/format";
import { list, sentence } from "../lib/text";
import { groupName, type ClusterNode, type ClusterStatus, type Group, type Health } from "./model";

const nodeStates: Record<string, Health> = {
  ready: { tone: "ok", label: "Ready" },
  not_ready: { tone: "error", label: "Not ready" },
  draining: { tone: "neutral", label: "Draining" },
  stopping: { tone: "warning", label: "Stopping" },
  silent: { tone: "error", label: "Not responding" },
};

export const nodeHealth = (node: ClusterNode): Health => nodeStates[node.state] ?? { tone: "neutral", label: node.state };

export const isAvailable = (group: Group): boolean => group.leader !== "" && group.tolerates >= 0;

export function groupHealth(group: Group): Health {
  if (!isAvailable(group)) return { tone: "error", label: group.leader ? "Cannot commit" : "No leader" };
  if (!group.settled) return { tone: "neutral", label: "Reconfiguring" };
  return group.tolerates < Math.floor((group.voters.length - 1) / 2) ? { tone: "warning", label: "Degraded" } : { tone: "ok", label: "Available" };
}

/** Lists groups in a sentence, without naming every shard of a large cluster. */
export function groupList(groups: Group[]): string {
  const names = groups.map((group) => groupName(group.shard));
  return list(names.length > 4 ? [...names.slice(0, 3), plural(names.length - 3, "other shard")] : names);
}

/** Answers whether a node can be lost now. */
export function faultTolerance({ tolerates, nodes, groups }: ClusterStatus): Health & { detail: string } {
  if (tolerates < 0) {
    const down = groups.filter((group) => !isAvailable(group));
    return { tone: "error", label: "Part of the cluster is unavailable", detail: `No leader can commit writes to ${groupList(down)}. Restart stopped nodes, and check the load and the disks of running ones.` };
  }
  if (tolerates > 0) {
    return { tone: "ok", label: `Any ${tolerates === 1 ? "one node" : plural(tolerates, "node")} can be lost now`, detail: "Every shard would keep a quorum of replicas, and no acknowledged event would be lost." };
  }
  if (nodes.length === 1) {
    return { tone: "neutral", label: "No fault tolerance", detail: "This cluster has one node. A cluster of three nodes tolerates the failure of one." };
  }
  const limiting = groups.filter((group) => group.tolerates === 0);
  return { tone: "warning", label: "No fault tolerance now", detail: sentence(`a node failure could make ${groupList(limiting)} unavailable`) };
}

/** Reports a disk that is below its minimum free space, or within twice that. */
export function diskHealth(node: ClusterNode): Health | undefined {
  if (node.state === "silent" || node.disk_floor_bytes === 0) return undefined;
  if (node.disk_free_bytes < node.disk_floor_bytes) return { tone: "error", label: "Full" };
  return node.disk_free_bytes < 2 * node.disk_floor_bytes ? { tone: "warning", label: "Almost full" } : undefined;
}
