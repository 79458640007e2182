// How the test server finds its program.

import assert from "node:assert/strict";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { describe, test } from "node:test";

import { server } from "gestadb/testing";

function write(file, text) {
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text, { mode: 0o755 });
}

/** Writes a program that reports that it is ready, with a label in place of its HTTP address. */
function writeServer(directory, label) {
  const ready = JSON.stringify({ msg: "ready", grpc: "127.0.0.1:1", http: label });
  write(join(directory, "gesta"), `#!/bin/sh\necho '${ready}' >&2\nexec /bin/sleep 600\n`);
}

function install(project, name) {
  const directory = join(project, "node_modules", name);
  writeServer(directory, name);
  write(join(directory, "index.js"), 'exports.binaryPath = () => require.resolve("./gesta");');
}

/** Creates a directory, which is the working directory until the test ends. */
function enterProject(t) {
  const [previous, script] = [process.cwd(), process.argv[1]];
  const project = mkdtempSync(join(tmpdir(), "my project-"));
  process.chdir(project);
  t.after(() => {
    process.chdir(previous);
    process.argv[1] = script;
    rmSync(project, { recursive: true });
  });
  return project;
}

/** Returns the label of the program that the test server runs. */
async function chosen(project, options) {
  const node = await server({ env: { PATH: join(project, "path") }, ...options });
  await node.stop();
  return node.httpAddress;
}

describe("the test server's program", { skip: process.platform === "win32" && "the fake servers are shell scripts" }, () => {
  for (const name of ["@gestadb/server", "gestadb/server"]) {
    test(`comes from PATH, or else from ${name}`, async (t) => {
      const project = enterProject(t);
      install(project, name);
      assert.equal(await chosen(project), name);
      writeServer(join(project, "path"), "path");
      assert.equal(await chosen(project), "path");
    });
  }

  test("comes from the main script's project if the working directory is outside it", async (t) => {
    const project = enterProject(t);
    install(join(project, "shop"), "@gestadb/server");
    process.argv[1] = join(project, "shop/app.test.js");
    assert.equal(await chosen(project), "@gestadb/server");
  });

  test("does not come from the package if another one was requested", async (t) => {
    const project = enterProject(t);
    install(project, "@gestadb/server");
    await assert.rejects(chosen(project, { binary: "gesta-nightly" }), /gesta-nightly ENOENT/);
  });

  test("is reported with a remedy if it is missing", async (t) => {
    await assert.rejects(chosen(enterProject(t)), /PATH.*make packages/);
  });
});
