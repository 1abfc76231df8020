// Links to the manual. A test checks that each page and heading exists.
/** @import { Children } from "./html.js" */
import { html } from "./html.js";

const repository = "https://github.com/troupeio/troupe/blob/main/";

export const docs = {
  account: "docs/delivery.md#record-accounting",
  clustering: "docs/clustering.md",
  connectors: "docs/connectors.md",
  deadLetters: "docs/delivery.md#dead-letters",
  tap: "docs/watching.md#tap",
  transforms: "docs/transforms.md",
  troubleshooting: "docs/troubleshooting.md",
  verify: "docs/verify.md",
  webUI: "docs/web-ui.md",
};

/** @param {{ page: string, class?: string, children: Children }} props */
export function DocsLink({ page, children, ...attributes }) {
  return html`<a href=${repository + page} target="_blank" rel="noreferrer" ...${attributes}>${children}</a>`;
}
