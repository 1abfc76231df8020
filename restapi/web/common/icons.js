import { html } from "./html.js";

const circle = "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18";

/** The outlines of the icons, on a grid of 24 by 24. */
const outlines = {
  alert: "M12 4 2.5 20h19zM12 10v4.5M12 17.3v.2",
  book: "M12 6c-2-1.5-5-2-9-2v14c4 0 7 .5 9 2 2-1.5 5-2 9-2V4c-4 0-7 .5-9 2v14",
  check: `${circle}M8 12.5l3 3 5-6`,
  close: "M6 6l12 12M18 6 6 18",
  code: "M8 7l-5 5 5 5M16 7l5 5-5 5",
  connector: "M9 3v5M15 3v5M6 8h12v4a6 6 0 0 1-12 0zM12 18v3",
  down: "M12 5v14M6 13l6 6 6-6",
  edit: "M4 20l1-5L16 4l4 4L9 19zM13.5 6.5l4 4",
  flow: "M3 9h6v6H3zM15 3h6v6h-6zM15 15h6v6h-6zM9 12h3M15 6h-3v12h3",
  info: `${circle}M12 11v5M12 7.8v.2`,
  keyboard: "M3 6h18v12H3zM7 10h.1M12 10h.1M17 10h.1M8 14h8",
  nodes: "M4 4h16v6H4zM4 14h16v6H4zM8 7h.1M8 17h.1",
  pause: "M8 5v14M16 5v14",
  play: "M7 5v14l12-7z",
  plus: "M12 5v14M5 12h14",
  restart: "M20 12a8 8 0 1 1-3-6.2L20 9M20 4v5h-5",
  search: "M11 4a7 7 0 1 0 0 14a7 7 0 0 0 0-14M16 16l5 5",
  signOut: "M10 4H5v16h5M10 12h11M17 8l4 4-4 4",
  sink: "M14 4h6v16h-6M3 12h11M10 8l4 4-4 4",
  source: "M10 4H4v16h6M9 12h12M17 8l4 4-4 4",
  stop: "M6 6h12v12H6z",
  theme: "M20 14.5A8.5 8.5 0 1 1 9.5 4 7 7 0 0 0 20 14.5",
  topic: "M12 3 3 8l9 5 9-5zM3 12l9 5 9-5M3 16l9 5 9-5",
  transform: "M4 8h15M15 4l4 4-4 4M20 16H5M9 12l-4 4 4 4",
  trash: "M4 7h16M9 7V4h6v3M6 7l1 13h10l1-13M10 11v5M14 11v5",
  up: "M12 19V5M6 11l6-6 6 6",
};

/** @typedef {keyof typeof outlines} IconName */

/**
 * A decorative icon. Its control needs a label of its own.
 * @param {{ name: IconName }} props
 */
export function Icon({ name }) {
  return html`<svg class="icon" viewBox="0 0 24 24" aria-hidden="true"><path d=${outlines[name]} /></svg>`;
}

/**
 * @param {string} connectorType
 * @returns {IconName}
 */
export const iconOfType = (connectorType) =>
  connectorType === "source" || connectorType === "sink" ? connectorType : "connector";
