#!/usr/bin/env node
// Runs the server's binary in place of this process, as far as Node.js allows: the binary has the same arguments and
// terminal, receives each signal once, determines the exit status, and does not outlive this process.

"use strict";

const { spawn } = require("node:child_process");
const { once } = require("node:events");
const { constants } = require("node:os");

const { binaryPath } = require("./index.cjs");

/** @typedef {import("node:child_process").ChildProcess} ChildProcess */

/** @type {NodeJS.Signals[]} */
const FORWARDED_SIGNALS = ["SIGHUP", "SIGINT", "SIGQUIT", "SIGTERM"];

/**
 * Starts a watchdog: a shell in this process group that waits for a line from this process. If its input ends instead,
 * it kills the child. For example, a test fixture stops its node with SIGKILL, which cannot be forwarded.
 *
 * The result dismisses the watchdog, and resolves to the signal that had already killed it, if any.
 * @param {ChildProcess} child
 * @returns {() => Promise<NodeJS.Signals | null>}
 */
function startWatchdog(child) {
  const script = `read -r line || kill -KILL ${child.pid}`;
  const shell = spawn("/bin/sh", ["-c", script], { stdio: ["pipe", "ignore", "ignore"] });
  /** @type {Promise<NodeJS.Signals | null>} */
  const exited = new Promise((resolve) => {
    shell.on("exit", (_, signal) => resolve(signal));
    shell.on("error", () => resolve(null)); // some container images have no shell
  });
  shell.stdin.on("error", () => {}); // a signal has killed the shell
  return () => {
    shell.stdin.end("\n");
    return exited;
  };
}

/**
 * Forwards the signals that the child does not receive by itself. Call the result when the child has exited.
 *
 * `kill PID` signals only this process, but Ctrl-C signals the whole process group, including the child. A forwarded
 * copy would be its second SIGINT, which aborts a graceful shutdown. Node.js does not report a signal's sender, so the
 * watchdog shows whether the group received it.
 * @param {ChildProcess} child
 * @returns {() => Promise<void>}
 */
function forwardSignals(child) {
  // A signal stays in this set, because `npm run` also forwards its own copy of a Ctrl-C to this process.
  /** @type {Set<NodeJS.Signals>} */
  const sentToGroup = new Set();
  let dismissWatchdog = startWatchdog(child);
  let forwarded = Promise.resolve();

  /** @param {NodeJS.Signals} signal */
  async function forward(signal) {
    if (child.exitCode !== null || child.signalCode !== null) return;
    const dismissed = dismissWatchdog();
    dismissWatchdog = startWatchdog(child);
    const killedBy = await dismissed;
    if (killedBy) sentToGroup.add(killedBy);
    if (!sentToGroup.has(signal)) child.kill(signal);
  }

  for (const signal of FORWARDED_SIGNALS) {
    process.on(signal, () => {
      forwarded = forwarded.then(() => forward(signal));
    });
  }
  return async () => {
    await forwarded;
    await dismissWatchdog();
  };
}

/** @returns {Promise<void>} */
async function main() {
  // From here on, a signal must not end this process before the child.
  for (const signal of [...FORWARDED_SIGNALS, "SIGBREAK"]) process.on(signal, () => {});
  const child = spawn(binaryPath(), process.argv.slice(2), { stdio: "inherit" });
  await once(child, "spawn");
  // Windows sends Ctrl-C to every process of the console, and there Node.js terminates its children when it exits.
  const finish = process.platform === "win32" ? undefined : forwardSignals(child);
  const [code, signal] = /** @type {[number, null] | [null, NodeJS.Signals]} */ (await once(child, "exit"));
  await finish?.();
  if (signal === null) process.exit(code);
  process.removeAllListeners(signal);
  process.kill(process.pid, signal);
  process.exit(128 + constants.signals[signal]); // Node.js ignores SIGPIPE, as in `gesta read orders | head`
}

main().catch((/** @type {Error} */ error) => {
  console.error(`gesta: ${error.message}`);
  process.exitCode = 1;
});
