import js from "@eslint/js";
import hooks from "eslint-plugin-react-hooks";
import globals from "globals";

const markupSinks = "/^(dangerouslySetInnerHTML|innerHTML|outerHTML|insertAdjacentHTML)$/";
const markupMessage = "Records, names and errors must stay text. Do not insert markup.";

export default [
  { ignores: ["vendor/", ".tools/"] },
  js.configs.recommended,
  {
    languageOptions: { globals: globals.browser },
    linterOptions: { reportUnusedDisableDirectives: "error" },
    plugins: { hooks },
    rules: {
      "hooks/rules-of-hooks": "error",
      "hooks/exhaustive-deps": "error",
      eqeqeq: ["error", "always", { null: "ignore" }],
      // Prettier does not format templates: it would drop spaces that htm needs.
      "max-len": ["error", { code: 120 }],
      "max-lines": ["error", 300],
      "max-lines-per-function": ["error", { max: 80, skipComments: true, skipBlankLines: true }],
      "no-nested-ternary": "error",
      "no-sequences": "error",
      "no-var": "error",
      "prefer-const": "error",
      "no-restricted-syntax": [
        "error",
        { selector: `Identifier[name=${markupSinks}]`, message: markupMessage },
        { selector: "TemplateElement[value.raw=/innerHTML/i]", message: markupMessage },
      ],
    },
  },
];
