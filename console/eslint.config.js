import js from "@eslint/js";
import { defineConfig, globalIgnores } from "eslint/config";
import ts from "typescript-eslint";

const htmlSinks = "/^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML)$/";

export default defineConfig(
  globalIgnores(["build/", "dist/", "src/api/openapi.d.ts"]),
  js.configs.recommended,
  { files: ["**/*.js"], languageOptions: { globals: { console: "readonly", process: "readonly" } } },
  { files: ["**/*.ts", "**/*.tsx"], extends: [ts.configs.strict] },
  {
    files: ["src/**"],
    rules: {
      "no-restricted-syntax": [
        "error",
        { selector: `:matches(Identifier, JSXIdentifier)[name=${htmlSinks}]`, message: "Event data is untrusted. Render it as text." },
      ],
    },
  },
  { rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" } },
);
