// Bundles the console into dist/. The output depends only on the sources and package-lock.json.

import { copyFileSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

const maxBytes = 400 * 1024;

rmSync("dist", { recursive: true, force: true });
await build({
  entryPoints: { console: "src/main.tsx" },
  outdir: "dist",
  bundle: true,
  minify: true,
  format: "esm",
  target: ["chrome123", "firefox120", "safari17.5"],
  legalComments: "none", // they are in licenses.txt
  logLevel: "warning",
});
for (const name of ["index.html", "favicon.svg"]) copyFileSync(`src/${name}`, `dist/${name}`);

const read = (path) => readFileSync(path, "utf8");
const rule = "=".repeat(100);
const licenses = Object.entries(JSON.parse(read("package.json")).dependencies).map(
  ([name, version]) => `${rule}\n${name} ${version}\n${rule}\n\n${read(`node_modules/${name}/LICENSE`).trim()}\n\n`,
);
writeFileSync("dist/licenses.txt", licenses.join(""));

const bytes = readdirSync("dist").reduce((sum, name) => sum + statSync(`dist/${name}`).size, 0);
console.log(`console: ${Math.ceil(bytes / 1024)} KiB of at most ${maxBytes / 1024} KiB`);
if (bytes > maxBytes) process.exit(1);
