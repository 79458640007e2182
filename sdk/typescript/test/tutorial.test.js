// Follows the tutorial, including its edits. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { resolve } from "node:path";
import { test } from "node:test";

import { server } from "gestadb/testing";

import { eventually, run, start } from "./support.js";

const page = readFileSync("../../docs/getting-started/typescript.md", "utf8");
const output = /```text\n(.*?)```/s.exec(page)[1];
const longTimeout = ["--import", resolve("test/long-timeout.js")];
const app = [...longTimeout, "app.js"];

const renamedField = (text) => text.replaceAll(" sold:", " soldAt:");
const renamedColumn = (text) => text.replace(" sold]", " sold: state.soldAt]");
const newVersion = (text) => text.replace("stateVersion: 1", "stateVersion: 2");

/** Writes the tutorial's files with some edits, and returns the options that run a program among them. */
function project(node, ...edits) {
  const cwd = `build/tutorial-${edits.map(({ name }) => name).join("-")}`;
  const programs = ["app.js", "app.test.js", "serve.js", "tickets.js"];
  const compiled = programs.map((name) => [name, readFileSync(`build/docs/getting-started/${name}`, "utf8")]);
  mkdirSync(cwd, { recursive: true });
  for (const [name, text] of [...compiled, ["resources.yaml", /```yaml\n(.*?)```/s.exec(page)[1]]]) {
    writeFileSync(`${cwd}/${name}`, edits.reduce((edited, edit) => edit(edited), text));
  }
  return { cwd, env: { GESTA_ADDR: node.address, FORCE_COLOR: "0" } };
}

test("the tutorial's test passes", () => run(process.execPath, ["build/docs/getting-started/tickets.test.js"]));

test("its application test passes on its own node", () => run(process.execPath, [...longTimeout, "app.test.js"], project({ address: "" })));

test("during development, a type changes without a new version", async (t) => {
  const node = await server({ args: ["--refold"] });
  t.after(() => node.stop());
  assert.equal(await run(process.execPath, app, project(node)), output);
  assert.equal(await run(process.execPath, app, project(node, renamedField, renamedColumn)), output);
});

test("a change is refused, corrected, rehearsed, deployed and rolled back", async (t) => {
  const node = await server();
  t.after(() => node.stop());
  const running = start(t, ["serve.js"], project(node));
  await eventually(() => running.lines.length > 0);
  assert.equal(await run(process.execPath, app, project(node)), output);
  await assert.rejects(run(process.execPath, app, project(node, renamedField)), /GestaError: .*sold/s);

  const next = project(node, renamedField, renamedColumn, newVersion);
  const command = ["entities", "rehearse", "--timeout=120s", "--candidate-timeout=120s"];
  const rehearse = (...flags) => run("gesta", [...command, ...flags, "--", process.execPath, ...app], next);
  await assert.rejects(rehearse(), { code: 1, stdout: /soldAt/ });
  await rehearse("--allow-change", /--allow-change (\S+)/.exec(page)[1]);
  assert.equal(await run(process.execPath, app, next), output);
  assert.equal(await running.stop("SIGTERM"), 0);
  assert.equal(await run(process.execPath, app, project(node)), output);
});
