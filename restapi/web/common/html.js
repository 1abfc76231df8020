import htm from "../vendor/htm.js";
import { h } from "../vendor/preact.js";

/** @typedef {import("../vendor/preact.js").ComponentChildren} Children */

/**
 * The tag of all templates. Interpolated values are always text or elements, never markup.
 * Close every element, also <input />. Whitespace that contains a line break is dropped next to a tag or a value.
 */
export const html = htm.bind(h);

/**
 * Joins the class names that are set.
 * @param {...(string | false | null | undefined)} names
 */
export const classes = (...names) => names.filter(Boolean).join(" ");

/**
 * Returns the value of the field that an event comes from.
 * @param {Event} event
 */
export const valueOf = (event) => /** @type {HTMLInputElement} */ (event.currentTarget).value;
