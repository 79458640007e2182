// gRPC is a CommonJS package. In a bundle that is an ES module, esbuild passes its imports of Node.js's own modules to
// a global `require`, and fails if there is none. This module provides one while gRPC loads.

const missing = !("require" in globalThis);
if (missing) Reflect.set(globalThis, "require", (name: string) => process.getBuiltinModule(name));

/** Removes the global `require`, unless it belongs to the application. */
export function removeGlobalRequire(): void {
  if (missing) Reflect.deleteProperty(globalThis, "require");
}
