// Converts the compiled package in dist/ to CommonJS in dist/cjs/, for loaders that cannot require an ES module, such
// as Jest's. Node.js and bundlers use the ES module for both import and require, so that a program has one copy.

import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname } from "node:path";
import ts from "typescript";

const compilerOptions = { module: ts.ModuleKind.CommonJS, target: ts.ScriptTarget.ES2022, esModuleInterop: true };

rmSync("dist/cjs", { recursive: true, force: true });
for (const name of readdirSync("dist", { recursive: true })) {
  if (!/\.(js|d\.ts)$/.test(name)) continue;
  const text = readFileSync(`dist/${name}`, "utf8");
  mkdirSync(dirname(`dist/cjs/${name}`), { recursive: true });
  writeFileSync(`dist/cjs/${name}`, name.endsWith(".js") ? ts.transpile(text, compilerOptions) : text);
}
writeFileSync("dist/cjs/package.json", '{ "type": "commonjs" }\n');
