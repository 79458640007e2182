// Builds the package, and then type-checks and compiles everything that uses it into build/: the conformance programs,
// the benchmark application, the examples, test/programs and the code in the documentation.

import { execFileSync } from "node:child_process";
import { cpSync, mkdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";

const root = "../..";
const tsc = (...args) => execFileSync(process.execPath, ["node_modules/typescript/bin/tsc", ...args], { stdio: "inherit" });

rmSync("build", { recursive: true, force: true });
cpSync("conformance", "build/conformance", { recursive: true });
cpSync("bench/application.ts", "build/bench/application.ts");
cpSync("test/programs", "build/programs", { recursive: true });
cpSync(`${root}/examples/typescript/src`, "build/examples/typescript/src", { recursive: true });

// The blocks of a page form one program, page.ts.
for (const [section, title] of [["reference", "typescript"], ["guides", "sql-tools"]]) {
  const page = readFileSync(`${root}/docs/${section}/${title}.md`, "utf8");
  mkdirSync(`build/docs/${section}`, { recursive: true });
  writeFileSync(`build/docs/${section}/page.ts`, [...page.matchAll(/```ts\n(.*?)```/gs)].map(([, code]) => code).join(""));
}

// The serverless function imports the entity of the project template.
const [, serverless] = readFileSync(`${root}/docs/guides/serverless.md`, "utf8").match(/```ts\n(.*?)```/s);
cpSync(`${root}/examples/starter/typescript/src/tickets.ts`, "build/docs/serverless/tickets.ts");
writeFileSync("build/docs/serverless/page.ts", serverless);

const compilerOptions = {
  target: "es2023",
  lib: ["es2023"],
  module: "nodenext",
  types: ["node"],
  strict: true,
  skipLibCheck: true,
  rewriteRelativeImportExtensions: true, // the examples import .ts files
};
writeFileSync("build/tsconfig.json", JSON.stringify({ compilerOptions }));
tsc();
await import("./commonjs.js");
tsc("--project", "build");
