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
for (const example of ["typescript", "node-http"]) cpSync(`${root}/examples/${example}/src`, `build/examples/${example}/src`, { recursive: true });

// A block after <!-- file: NAME --> is saved as that file. The other blocks of a page form one program, page.ts.
for (const [section, title] of [["getting-started", "typescript"], ["reference", "typescript"], ["guides", "sql-tools"]]) {
  const files = new Map();
  const page = readFileSync(`${root}/docs/${section}/${title}.md`, "utf8");
  for (const [, name = "page.ts", code] of page.matchAll(/(?:<!-- file: (\S+) -->\n)?```ts\n(.*?)```/gs)) files.set(name, (files.get(name) ?? "") + code);
  mkdirSync(`build/docs/${section}`, { recursive: true });
  for (const [name, code] of files) writeFileSync(`build/docs/${section}/${name}`, code);
}

const compilerOptions = { target: "es2023", lib: ["es2023"], module: "nodenext", types: ["node"], strict: true, skipLibCheck: true };
writeFileSync("build/tsconfig.json", JSON.stringify({ compilerOptions }));
tsc();
await import("./commonjs.js");
tsc("--project", "build");
