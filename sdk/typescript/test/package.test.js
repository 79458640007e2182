// Properties of the package as a whole.

import assert from "node:assert/strict";
import { cpSync, readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";

import * as gestadb from "gestadb";
import { given } from "gestadb/testing";
import { z } from "zod";

import { run } from "./support.js";

const json = (path) => JSON.parse(readFileSync(path, "utf8"));
const files = (directory) => readdirSync(directory, { recursive: true }).map((name) => `${directory}/${name}`);

test("the package and its dependencies have no native code, and no .proto file is loaded", () => {
  const dependencies = Object.entries(json("package-lock.json").packages).filter(([path, { dev }]) => path && !dev);
  assert.ok(dependencies.length > 0);
  for (const [path, { os, cpu }] of dependencies) {
    assert.ok(!os && !cpu, `${path} depends on the platform`);
    assert.deepEqual(files(path).filter((name) => /\.node$|binding\.gyp$/.test(name)), []);
  }
  assert.deepEqual(files("dist").filter((name) => /\.(node|wasm|proto)$/.test(name)), []);
  for (const name of files("dist").filter((name) => name.endsWith(".js"))) assert.doesNotMatch(readFileSync(name, "utf8"), /proto-loader/);
});

test("errors, rejections and entities are recognized across two copies of the package", async () => {
  cpSync("dist", "build/copy", { recursive: true });
  const copy = await import("../build/copy/index.js");
  assert.notEqual(copy.GestaError, gestadb.GestaError);
  assert.ok(new copy.GestaError("busy", "") instanceof gestadb.GestaError);
  assert.ok(copy.park("") instanceof gestadb.Park && copy.retryAfter(1) instanceof gestadb.Retry);
  assert.ok(!(new Error() instanceof gestadb.GestaError) && !(copy.reject("no") instanceof gestadb.GestaError));
  class Subclass extends gestadb.GestaError {}
  assert.ok(!(new copy.GestaError("busy", "") instanceof Subclass));

  const definition = { kind: "k", state: z.number(), initial: () => 0, commands: { Do: z.object({}) }, events: {}, fold: (n) => n };
  given(gestadb.entity({ ...definition, decide: () => copy.reject("no") })).when({ type: "Do" }).rejects("no");
  given(copy.entity({ ...definition, decide: () => gestadb.reject("no") })).when({ type: "Do" }).rejects("no");
});

// These tests run with the locked version. A project that installs the package gets the newest.
test("the stubs are generated and tested with the oldest supported version of Protobuf", () => {
  const oldest = json("node_modules/@bufbuild/protobuf/package.json").version;
  assert.equal(json("package.json").dependencies["@bufbuild/protobuf"], `^${oldest}`);
  for (const name of files("src/gen/gesta/v1")) assert.ok(readFileSync(name, "utf8").includes(`protoc-gen-es v${oldest} `), name);
});

test("the public types do not expose gRPC or Protobuf, so an application can use other versions of them", () => {
  const reached = new Set([new URL("../dist/index.d.ts", import.meta.url).href, new URL("../dist/testing/index.d.ts", import.meta.url).href]);
  for (const url of reached) {
    for (const [, from] of readFileSync(new URL(url), "utf8").matchAll(/ from "(.*)";/g)) {
      if (from.startsWith(".")) reached.add(new URL(from.replace(/\.js$/, ".d.ts"), url).href);
      else assert.equal(from, "@standard-schema/spec", url);
    }
  }
});

test("CommonJS can require the package, and an unused client does not keep the process alive", async () => {
  const program = 'const { Client } = require("gestadb"); new Client(); console.log(typeof require("gestadb/testing").given)';
  assert.equal(await run(process.execPath, ["--input-type=commonjs", "--no-warnings", "-e", program]), "function\n");
});

test("import and require load the same copy", async () => {
  const program = 'import("gestadb").then(({ Client }) => console.log(Client === require("gestadb").Client))';
  assert.equal(await run(process.execPath, ["--input-type=commonjs", "--no-warnings", "-e", program]), "true\n");
});

test("a loader without ES modules can use the package", async () => {
  const program = 'require("./test/hosts/project/required.cjs")().then(() => console.log("ok"))';
  assert.equal(await run(process.execPath, ["--input-type=commonjs", "--no-experimental-require-module", "-e", program]), "ok\n");
});
