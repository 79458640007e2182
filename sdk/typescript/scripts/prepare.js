// Builds the package when it is installed from a checkout, whose own dependencies npm does not install.

import { execFileSync } from "node:child_process";
import { existsSync } from "node:fs";

// The settings of the outer npm, such as its prefix or --omit=dev, describe the application and not this package.
const outer = /^npm_config_(local_prefix|prefix|global|location|omit|dry_run|install_links|workspaces?)$/i;
const env = Object.fromEntries(Object.entries(process.env).filter(([name]) => !outer.test(name)));
// Standard output is left to npm, because scripts parse the output of `npm pack`.
const node = (...args) => execFileSync(process.execPath, args, { env, stdio: ["ignore", 2, 2] });

const tsc = "node_modules/typescript/bin/tsc";
if (!existsSync(tsc)) node(process.env.npm_execpath, "ci", "--include=dev", "--ignore-scripts", "--no-audit", "--no-fund");
node(tsc);
node("scripts/commonjs.js");
