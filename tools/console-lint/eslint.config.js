import js from "@eslint/js";

export default [
  js.configs.recommended,
  // The type checker knows the names of the browser.
  { rules: { "no-undef": "off", eqeqeq: "error", "no-shadow": "error", "prefer-const": "error" } },
];
