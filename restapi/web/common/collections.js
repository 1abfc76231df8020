/**
 * Adds up a number of each item. Unknown numbers count as 0.
 * @template T
 * @param {T[]} items
 * @param {(item: T) => number | null | undefined} numberOf
 */
export const sum = (items, numberOf) => items.reduce((total, item) => total + (numberOf(item) ?? 0), 0);

/**
 * Returns a copy of a set with the item added, or removed if the set has it.
 * @template T
 * @param {Set<T>} set
 * @param {T} item
 */
export function toggled(set, item) {
  const copy = new Set(set);
  if (!copy.delete(item)) copy.add(item);
  return copy;
}

/**
 * Compares two times so that the later one sorts first.
 * @param {string} a
 * @param {string} b
 */
export const latestFirst = (a, b) => Date.parse(b) - Date.parse(a);

/** Compares names so that node-2 sorts before node-10. */
export const compareNames = new Intl.Collator("en", { numeric: true }).compare;

/**
 * Looks up a key that comes from the user, who may type "constructor".
 * @template T
 * @param {Record<string, T>} table
 * @param {string | null} key
 */
export const lookUp = (table, key) => (key !== null && Object.hasOwn(table, key) ? table[key] : undefined);
