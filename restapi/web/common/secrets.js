// Masks secrets in configurations. This is a copy of the rule in internal/redact, and a test compares the two.

export const hidden = "[hidden]";

const secretKey = new RegExp(
  "pass(word|wd|phrase)|secret|(^|[._-])(pwd|pass)$|(token|credentials?|masked|authorization)$|" +
    "jaas|user\\.info|(private|api|account|access|keystore|shared|signing|encryption).?key$",
  "i",
);
const providerReference = /^\$\{[^{}]*\}$/;
const secretWord =
  String.raw`(?:pass(?:word|wd|phrase)|\bpwd|secret|signature|\bsig|` +
  String.raw`(?:\b|access|auth|api|bearer|refresh|session|security|\bid)[_-]?token|` +
  String.raw`(?:private|api|account|access|secret)[._-]?key)`;

/** The secrets inside a longer value. Group 1 precedes the secret, and group 2 is the secret. */
const embeddedSecrets = [
  String.raw`(-----BEGIN [A-Z ]*PRIVATE KEY-----\s*)([^-]*[^-\s])`,
  String.raw`(://[^\s/:@?;]*:)((?:[^\s/?;@]*@)*[^\s/?;@]+|[0-9]*[^\s0-9/?;,][^\s@=]*)@`,
  String.raw`(jdbc:oracle:\w+:[\w$#]+/)("[^"]*"|[^\s@]+)@`,
  String.raw`(${secretWord}\\"?\s*[=:]\s*\\"|${secretWord}=\\")((?:[^\\]|\\[^"])+)`,
  String.raw`(${secretWord}(?:\s*=|"\s*:)\s*")((?:[^"\\]|\\.)+)`,
  String.raw`(${secretWord}\s*=\s*')((?:[^'\\]|\\.)+)`,
  String.raw`(${secretWord}=)(\{(?:[^}]|\}\})*\}|[^\s&;"'\\][^\s&;]*)`,
  String.raw`(authorization"?\s*[=:]\s*"?(?:bearer|basic|token|splunk|api-?key) +)([\w.~+/=-]+)`,
  String.raw`(\b(?:x-[\w-]*(?:token|secret|key)|api-?key|private-token): *)([\w.~+/=-]+)`,
].map((source) => new RegExp(source, "gi"));

/** @param {string} value */
const isPublic = (value) => value === "" || value === hidden || providerReference.test(value);

/** @type {(match: string, before: string, secret: string) => string} */
const hideMatch = (match, before, secret) =>
  isPublic(secret) ? match : before + hidden + match.slice(before.length + secret.length);

/**
 * Returns the value of a setting without its secrets.
 * @param {string} key
 * @param {string} value
 * @param {boolean} [isPassword] Whether the setting has the type PASSWORD.
 */
export function masked(key, value, isPassword) {
  if (isPublic(value)) return value;
  if (isPassword || secretKey.test(key)) return hidden;
  return embeddedSecrets.reduce((text, pattern) => text.replace(pattern, hideMatch), value);
}
