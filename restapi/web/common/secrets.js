// Masks secrets in configurations. This is a copy of ForEditor in internal/redact, and a test compares the two.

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

const host = String.raw`(?:[\w.-]+|\[[0-9a-f:.]+\])(?::\d+)?`;
const webURL = /https?:\/\/[^\s"<>]*[^\s"<>.,:;)']/gi;
const bareURLs = new RegExp(String.raw`^(?:\w+://${host}/?(?:,|$))+$`, "i");
const urlParts = new RegExp(`^(.*?://)(?:([^?;=]*|[^/?;]*)@)?((?:${host},?)*[/?;#]?)(.*)$`, "i");
const headerValue = /http.*[._]headers?[._]|\.value\.literal$/i;
const salt = /((?:with[._-]?|hash\.[\w./-]*?\.)salt[._-]).+/is;

/**
 * Hides the login of a URL, and everything after its host.
 * @param {string} url
 */
function cutURL(url) {
  if (bareURLs.test(url)) return url;
  const [, scheme, login = "", hosts, rest] = urlParts.exec(url) ?? [];
  if (login.includes("/")) return scheme + hidden;
  return scheme + (login && `${hidden}@`) + hosts + (rest && hidden);
}

/** @param {string} header */
const hideHeader = (header) => (/^\s*[\w.-]+\s*:/.exec(header)?.[0] ?? "") + hidden;

/**
 * Returns the name of a setting without its salt.
 * @param {string} key
 */
export const maskedName = (key) => key.replace(salt, `$1${hidden}`);

/**
 * Returns the value of a setting without its secrets.
 * @param {string} key
 * @param {string} value
 * @param {boolean} [isPassword] Whether the setting has the type PASSWORD.
 */
export function masked(key, value, isPassword) {
  if (isPublic(value)) return value;
  if (isPassword || secretKey.test(key)) return hidden;
  if (key.endsWith(".content.type")) return value;
  if (headerValue.test(key) || (/header/i.test(key) && /[:=]/.test(value))) {
    return value.split(",").map(hideHeader).join(",");
  }
  const shown = embeddedSecrets.reduce((text, pattern) => text.replace(pattern, hideMatch), value);
  return shown.replace(webURL, cutURL);
}
