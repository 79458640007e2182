// Locates the server's binary, which npm installs as a separate package for each platform.

"use strict";

/**
 * Returns the path of the binary for this platform, and throws if it is not installed.
 * @returns {string}
 */
exports.binaryPath = () => {
  const name = `@gestadb/server-${process.platform}-${process.arch}`;
  try {
    return require.resolve(`${name}/${process.platform === "win32" ? "gesta.exe" : "gesta"}`);
  } catch (cause) {
    const remedy =
      "install on this machine, without --omit=optional; when you install from files, include that package's file; " +
      "if there is no package for this platform, build gesta from source";
    throw new Error(`the package ${name} is not installed; ${remedy}`, { cause });
  }
};
