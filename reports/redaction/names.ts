// Decides by its name whether a setting, flag or environment variable holds a secret.

/** The placeholder of a secret. A number follows it where a name has several values. */
export const HIDDEN = "***";

export function isHidden(value: string): boolean {
  return /^\*\*\*\w*$/.test(value);
}

export function isSwitch(value: string): boolean {
  return /^(?:true|false|on|off|yes|no|enabled|disabled)$/i.test(value);
}

// The patterns apply to the form of `toDashed`. `pw` is not among them, because it is a quorum.
const SECRET_WORD = /passw(?:or)?d|passphrase|passcode|(?:^|-)(?:secret|credential)s?(?:-|$)/;
const SECRET_END = new RegExp(
  "(?:pwd|secret|requirepass|masterauth|authorization|(?:api|auth|access)token)$|" +
    "(?:^|-)(?:creds|jwt|psk|bearer)$|" +
    "(?:^|-)(?:api|access|account|auth|secret|private|master|licen[cs]e|signing|\\w*crypt\\w*|" +
    "enc|cipher)-?key$",
);
/** These words have other meanings too, as in `pass=2`. */
const AMBIGUOUS_END = /(?:^|-)(?:token|auth|pass|pin|sig)$/;
/** A name with such an end describes a secret, or says where it is. */
const DESCRIPTION_END = new RegExp(
  "-(?:length|len|size|bytes|bits|count|rounds|iterations|cost|ms|seconds|ttl|timeout|mode|type|" +
    "policy|method|algorithm|encryption|provider|file|path|dir|env|variable|name|stdin)$",
);

/** Returns `db-pass` for `dbPass`, `DB_PASS` and `db.pass`. */
export function toDashed(name: string): string {
  return name
    .replace(/(?<=\p{Ll})(?=\p{Lu})/gu, "-")
    .replace(/[_. ]/g, "-")
    .toLowerCase();
}

/** Returns `password` for `--password`, `./mine.ts.password` and `password2`. */
export function getOwnName(name: string): string {
  return /([A-Za-z][\w-]*?)\d*$/.exec(name.slice(-100))?.[1] ?? "";
}

export function isSecret(name: string, value: string): boolean {
  if (!/pass|pwd|secret|cred|jwt|psk|bearer|key|token|auth|pin|sig/i.test(name)) return false;
  // The shell's PWD and OLDPWD are folders.
  if (value === "" || value === "none" || isSwitch(value) || /^(?:OLD)?PWD$/.test(name))
    return false;
  // A command may only name the variable that holds the secret.
  if (/^\$(?:[A-Z_]+|\{\w+\})(?:\s|$)/.test(value)) return false;
  const own = toDashed(getOwnName(name));
  if (DESCRIPTION_END.test(own)) return false;
  const whole = toDashed(name.replace(/\d+$/, ""));
  if (SECRET_WORD.test(own) || SECRET_END.test(whole)) return true;
  return AMBIGUOUS_END.test(whole) && !/^\d{1,3}$/.test(value);
}

/** Matches the access tokens of well-known services, whatever name they have. */
export const SERVICE_TOKEN =
  /\b(?:gh[pousr]_|github_pat_|glpat-|xox[a-z]-|sk[-_]|AKIA|eyJ)[\w-]{8}/;
