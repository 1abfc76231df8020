// Numbers, durations and names as text.

const full = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const compact = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });

/**
 * Formats a number, or returns a dash if it is unknown.
 * @param {number | null | undefined} value
 */
export function formatNumber(value) {
  if (value == null) return "–";
  return full.format(value < 10 ? value : Math.round(value));
}

/**
 * Formats a number for a narrow place, for example as 12.3K.
 * @param {number} value
 */
export const formatCompact = (value) => compact.format(value);

/**
 * @param {number} count
 * @param {string} noun
 */
export const plural = (count, noun) => `${formatNumber(count)} ${noun}${count === 1 ? "" : "s"}`;

/** @param {number | null} seconds */
export function formatDuration(seconds) {
  if (seconds == null) return "–";
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 90 * 60) return `${Math.round(seconds / 60)} min`;
  if (seconds < 48 * 3600) return `${Math.round(seconds / 3600)} h`;
  return `${Math.round(seconds / 86400)} days`;
}

/**
 * Formats a time of day in the user's time zone.
 * @param {string | number} time
 */
export const formatClock = (time) => new Date(time).toLocaleTimeString("en-GB");

/**
 * Returns a class name without its package.
 * @param {string | undefined} className
 */
export const simpleName = (className) => className?.split(".").pop() ?? "";

/**
 * Splits the value of a list setting.
 * @param {string | undefined} value
 */
export const splitList = (value) =>
  (value ?? "")
    .split(",")
    .map((item) => item.trim())
    .filter(Boolean);
