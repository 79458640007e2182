import { createRequire } from "node:module";
import { delimiter, dirname, resolve } from "node:path";

export const INSTALL_ADVICE =
  "install gesta and add it to PATH, or install the server's packages: " +
  "run `make packages` in a clone of Gesta, and then `npm install CLONE/dist/local/*.tgz`";

/** The modules that locate the binary. The second exists if gestadb was installed from a git URL. */
const SERVER_MODULES = ["@gestadb/server", "gestadb/server"];

/**
 * Appends the directory of the installed server package's binary to a search path. `npm test` adds the package's
 * command to PATH, but `node --test` does not.
 */
export function withInstalledServer(path: string | undefined): string | undefined {
  const binary = installedBinary();
  if (binary === undefined) return path;
  return path ? path + delimiter + dirname(binary) : dirname(binary);
}

function installedBinary(): string | undefined {
  // This module does not know its own location in a bundle. The main script finds the project when the working
  // directory does not, as in `node --test shop/app.test.js`.
  for (const file of ["package.json", ...process.argv.slice(1, 2)]) {
    const load = createRequire(resolve(file));
    for (const name of SERVER_MODULES) {
      try {
        return (load(name) as { binaryPath: () => string }).binaryPath();
      } catch {
        continue; // not installed, or installed without this platform's binary
      }
    }
  }
  return undefined;
}
