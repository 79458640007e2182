// Installs the packed package into a new project, and uses it in real hosts with their default settings.

import assert from "node:assert/strict";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";

import { run } from "../support.js";

const hosts = ["jest@30.5.2", "vitest@5.1.2", "esbuild@0.28.2", "kysely-0.28@npm:kysely@0.28.21"];
const compilers = ["5.9.3", "7.1.2"]; // the oldest supported version of TypeScript, and the newest
const { devDependencies, exports } = JSON.parse(readFileSync("package.json", "utf8"));
const entryPoints = Object.keys(exports).filter((path) => exports[path].default).map((path) => `gestadb${path.slice(1)}`);

const root = mkdtempSync(join(tmpdir(), "gestadb-"));
const cwd = join(root, "project");
const write = (name, text) => writeFileSync(join(cwd, name), text);
const tool = (name, ...args) => run(join(cwd, "node_modules/.bin", name), args, { cwd });
const node = (...args) => run(process.execPath, args, { cwd });

before(async () => {
  cpSync("test/hosts/project", cwd, { recursive: true });
  write("package.json", '{ "private": true }');
  write("main.mjs", 'import scenario from "./imported.mjs"; scenario().then(() => console.log("ok"));');
  write("main.cjs", 'require("./required.cjs")().then(() => console.log("ok"));');
  const tarball = (await run("npm", ["pack", "--silent", "--pack-destination", cwd])).trim();
  const libraries = ["zod", "@types/node", "kysely", "drizzle-orm"].map((name) => `${name}@${devDependencies[name]}`);
  const aliases = compilers.map((version) => `typescript-${version}@npm:typescript@${version}`);
  await run("npm", ["install", "--prefix", cwd, "--ignore-scripts", `./${tarball}`, ...hosts, ...libraries, ...aliases], { cwd });
});
after(() => rmSync(root, { recursive: true }));

for (const args of [["main.mjs"], ["main.cjs"], ["--no-experimental-require-module", "main.cjs"]]) {
  test(`node ${args.join(" ")}`, async () => assert.equal(await node(...args), "ok\n"));
}

async function jest(nodeArgs, jestArgs) {
  const loads = entryPoints.map((name) => `require("${name}");`).join("");
  write("in-jest.test.js", `${loads} test("scenario", require("./required.cjs"), 120_000);`);
  await node(...nodeArgs, "node_modules/jest/bin/jest.js", "in-jest", ...jestArgs);
}

// Kysely 0.29 is only an ES module, which Jest does not load with its default settings.
test("Jest with Kysely 0.28", () => jest([], ['--moduleNameMapper={"^kysely$": "kysely-0.28"}']));
test("Jest with ES modules", () => jest(["--experimental-vm-modules"], []));

test("Vitest", async () => {
  const loads = entryPoints.map((name) => `import "${name}";`).join("");
  write("in-vitest.test.js", `${loads} import { test } from "vitest"; import run from "./imported.mjs"; test("scenario", run, 120_000);`);
  await tool("vitest", "run", "in-vitest");
});

for (const [source, format, extension] of [["main.mjs", "esm", "mjs"], ["main.mjs", "cjs", "cjs"], ["main.cjs", "cjs", "cjs"]]) {
  test(`esbuild bundles ${source} as ${format}`, async () => {
    const bundle = join(root, `bundle.${extension}`); // out of the reach of node_modules
    await tool("esbuild", source, "--bundle", "--minify", "--platform=node", `--format=${format}`, `--outfile=${bundle}`);
    assert.equal(await node(bundle), "ok\n");
  });
}

for (const version of compilers) {
  const tsc = (...args) => node(`node_modules/typescript-${version}/bin/tsc`, "--strict", "--types", "node", "--target", "es2022", ...args);

  for (const module of ["commonjs", "node16"]) {
    test(`tsc ${version} compiles a CommonJS project with the module setting ${module}`, async () => {
      const directory = `${module}-${version}`;
      mkdirSync(join(cwd, directory));
      const loads = entryPoints.map((name, i) => `export * as entry${i} from "${name}";`).join("\n");
      write(`${directory}/main.ts`, `${loads}
        import { Client } from "gestadb";
        // @ts-expect-error the types are not any
        export const misuse = () => new Client().append(1);
        console.log("ok");`);
      await tsc("--skipLibCheck", "--module", module, `${directory}/main.ts`);
      assert.equal(await node(`${directory}/main.js`), "ok\n");
    });
  }

  test(`tsc ${version} finds no errors in the declarations`, async () => {
    const checked = entryPoints.filter((name) => name !== "gestadb/drizzle"); // Drizzle's own declarations have errors
    write("declarations.mts", checked.map((name, i) => `export * as entry${i} from "${name}";`).join("\n"));
    await tsc("--noEmit", "--module", "nodenext", "declarations.mts");
  });
}
