// Fails if the TypeScript files of the project in the current directory import each other in a cycle. Imports of types
// count too. It uses that project's compiler and tsconfig.json.

import { createRequire } from "node:module";
import { relative, resolve } from "node:path";

const ts = createRequire(resolve("package.json"))("typescript");
const { options, fileNames } = ts.parseJsonConfigFileContent(ts.readConfigFile("tsconfig.json", ts.sys.readFile).config, ts.sys, resolve());
const unvisited = new Set(fileNames);

function visit(file, importers) {
  if (importers.includes(file)) {
    console.error(`import cycle: ${[...importers.slice(importers.indexOf(file)), file].map((path) => relative(".", path)).join(" -> ")}`);
    process.exitCode = 1;
  }
  if (!unvisited.delete(file)) return;
  for (const { fileName } of ts.preProcessFile(ts.sys.readFile(file)).importedFiles) {
    const imported = ts.resolveModuleName(fileName, file, options, ts.sys).resolvedModule;
    if (imported) visit(imported.resolvedFileName, [...importers, file]);
  }
}

for (const file of fileNames) visit(file, []);
