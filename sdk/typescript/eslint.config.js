// `npm run lint` runs ESLint from the repository root, so that it also covers the examples.

import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import ts from "typescript-eslint";

const nodeGlobals = ["AbortController", "AbortSignal", "Buffer", "URL", "console", "fetch", "performance", "process"];

export default defineConfig(
  globalIgnores(["**/dist/", "**/build/", "**/src/gen/"]),
  js.configs.recommended,
  { files: ["**/*.js"], languageOptions: { globals: Object.fromEntries(nodeGlobals.map((name) => [name, "readonly"])) } },
  { files: ["**/*.ts"], extends: [ts.configs.strict] },
  {
    files: ["sdk/typescript/src/**/*.ts"],
    extends: [ts.configs.strictTypeChecked],
    languageOptions: { parserOptions: { projectService: true, tsconfigRootDir: import.meta.dirname } },
    rules: {
      "@typescript-eslint/no-confusing-void-expression": "off",
      "@typescript-eslint/restrict-template-expressions": ["error", { allowNumber: true }],
      // Node.js 20 has Symbol.dispose, but lacks the rest of the library esnext.disposable.
      "no-restricted-globals": ["error", "AsyncDisposableStack", "DisposableStack", "SuppressedError"],
    },
  },
  // The overview defines an entity that another process would serve.
  { files: ["**/test/programs/overview.ts"], rules: { "@typescript-eslint/no-unused-vars": "off" } },
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" } },
);
