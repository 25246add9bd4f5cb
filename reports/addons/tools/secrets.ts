// Keeps the secrets in the output of another tool out of results, baselines and messages.
//
// A secret is known by its key, by its place in an address, or by its look. No list of keys is
// complete, so an argument that may be a password is stored as a digest, which shows a change.
//
// These rules take more names for secrets than names.ts does, because no rerun needs the values.
// Baselines and histories store their outcome, so a change of a rule would begin new series.

import { createHash } from "node:crypto";
import { HIDDEN, isSwitch, SERVICE_TOKEN } from "../../redaction/names.ts";

const DIGEST_PREFIX = "hidden-";
/** Countless passwords share a digest of this length, so it cannot confirm a guess. */
const DIGEST_DIGITS = 4;

const PASSWORD_KEY = /passw|passphrase|passcode|pwd|secret|credential|(?:api|access).?key/i;
const OTHER_SECRET_KEY = new RegExp(
  "(?:^|[-_. ])(?:pw|pin|creds?|sig|sas|jwt|psk|otp)$|(?<!by|com|multi)pass$|" +
    "token(?!s|iz|.?(?:range|aware|count|size|len|rate|bucket))|auth|bearer|cookie|signature$|" +
    "(?:account|private|master|primary|licen[cs]e|client|shared|signing|crypt\\w*|app).?key$",
  "i",
);
/** Matches `key=value`, `key: value`, `"key":"value"` and `--key value`. */
const ASSIGNMENT = /(?<![\w.-])(?:-[\w.-]+ +(?!-)|[\w.-]+["']?(?: *= *|: *))/g;
const ASSIGNED_VALUE = /^(?:"[^"]*"|'[^']*'|(?:Bearer |Basic )?[^\s;&]+)/i;
/**
 * The clients of databases take a password after a letter: `-p X` or `-pX` (cqlsh, mysql), `-a X`
 * (redis-cli) and `-u user:X` (curl). Numbers, properties and flags such as `-pthread` are spared.
 */
const SHORT_OPTION =
  /(?<=\s)(-[pa] +(?!-)|-p(?=\S*[^\sa-z_.-])|-u +[^\s:]+:)(?![\d.]+(?:\s|$)|[\w.]+=\w)\S+/g;
/** A password may contain any character, so this extends to the last `@`. */
const URL_CREDENTIALS = /(?<=:\/\/)\S*@/g;

/** @param key has its words separated, as in `db-pass` */
export function isSecretKey(key: string): boolean {
  return PASSWORD_KEY.test(key) || OTHER_SECRET_KEY.test(key);
}

/** Replaces the credentials of addresses, and the values of secret keys within a text. */
export function redactSecrets(given: string): string {
  const text = given
    .replace(URL_CREDENTIALS, "")
    .replace(/\bBearer \S+/g, HIDDEN)
    .replace(SHORT_OPTION, `$1${HIDDEN}`);
  let result = "";
  let end = 0;
  for (const { 0: start, index } of text.matchAll(ASSIGNMENT)) {
    if (index < end || !isSecretKey(/[\w.-]+/.exec(start)![0])) continue;
    const valueAt = index + start.length;
    const [value] = ASSIGNED_VALUE.exec(text.slice(valueAt)) ?? [];
    if (value === undefined || isSwitch(value)) continue;
    result += text.slice(end, valueAt) + HIDDEN;
    end = valueAt + value.length;
  }
  return result + text.slice(end);
}

/**
 * Redacts the parameters in a benchmark's name. It spares keys such as `token`, whose values may be
 * all that distinguishes two benchmarks.
 */
export function redactName(name: string): string {
  return name
    .replace(URL_CREDENTIALS, "")
    .replace(/(?<![\w.-])([\w.-]+)=([^/\s&;]+)/g, (parameter, key: string, value: string) => {
      const isSecret = PASSWORD_KEY.test(key) && !isSwitch(value) && !/^\d{1,4}$/.test(value);
      return isSecret || SERVICE_TOKEN.test(value) ? `${key}=${HIDDEN}` : parameter;
    });
}

/** Whether the text has a long run of random characters, as keys and identifiers do. */
export function hasToken(text: string): boolean {
  const runs = text.match(/[A-Za-z\d]{16,}/g) ?? [];
  return SERVICE_TOKEN.test(text) || runs.some((run) => /\d[A-Za-z]+\d/.test(run));
}

/** Whether a value is more than numbers with units, words and the names of classes. */
export function mayBePassword(value: string): boolean {
  if (/[^\w .,:/=+*%()[\]{}-]/.test(value) || /secret|passw/i.test(value)) return true;
  return value.split(/[^A-Za-z\d]+/).some((word) => {
    if (/^\d*[A-Za-z]{0,3}$|^[A-Za-z]*$/.test(word)) return false;
    return word.length > 6 || /\d[A-Za-z]+\d/.test(word);
  });
}

export function hideValue(value: string): string {
  if (value.startsWith(DIGEST_PREFIX)) return value;
  return DIGEST_PREFIX + createHash("sha256").update(value).digest("hex").slice(0, DIGEST_DIGITS);
}

/** Whether `shown` is the redacted or hidden form of `plain`, which an earlier release stored. */
export function isConcealedForm(shown: string, plain: string): boolean {
  if (shown.startsWith(DIGEST_PREFIX)) return shown === hideValue(plain);
  return shown.includes(HIDDEN) && shown === redactSecrets(plain);
}
