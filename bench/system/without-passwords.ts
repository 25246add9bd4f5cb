// Redacts store passwords from any text that is displayed or saved.

/** The placeholder for a redacted password. */
const HIDDEN = "***";

/**
 * Removes the credentials from an address in a text: redis://me:secret@host becomes redis://host. A
 * password may contain any character, so everything up to the last "@" on the line is removed. A
 * secret in a query parameter, as in mine://host/?token=secret, is replaced with the placeholder.
 */
export function withoutPasswords(text: string): string {
  const places = text.replace(/([a-z][a-z0-9+-]*:\/\/).*@/gi, "$1");
  return places.replace(/([?&]([\w.-]+)=)[^&#\s"']+/g, (parameter, start: string, name: string) => {
    return isSecret(name) ? `${start}${HIDDEN}` : parameter;
  });
}

/**
 * Serialises plain data as JSON, with passwords redacted from all strings and from the `run` and
 * `undo` commands of faults.
 */
export function jsonWithoutPasswords(data: unknown): string {
  return JSON.stringify(data, (name, value: unknown) => {
    if (typeof value === "string") return withoutPasswords(value);
    const isCommand = (name === "run" || name === "undo") && Array.isArray(value);
    return isCommand ? commandWithoutPasswords(value) : value;
  });
}

/** Matches the names of flags, variables and settings whose value is a password. */
const SECRETS = [
  /^[\w.-]*(passw(or)?d|passphrase)$/i,
  /^([\w.-]*[_.-])?(pass|pwd|secret|token|auth)$/i,
  /^(requirepass|masterauth)$/i,
];
const isSecret = (name: string) => SECRETS.some((each) => each.test(name));

/** Password flags that `SECRETS` does not match, by program name. */
const SHORT_FLAGS: Readonly<Record<string, string>> = {
  "redis-cli": "-a",
  "valkey-cli": "-a",
  cqlsh: "-p",
  sshpass: "-p",
  curl: "-u",
  etcdctl: "--user",
  nodetool: "-pw",
};

/**
 * Redacts the passwords in a command's arguments: those in addresses, and the values of names such
 * as `--password` or `PGPASSWORD=`.
 */
export function commandWithoutPasswords(words: readonly string[]): string[] {
  const short = new Set<string | undefined>();
  return words.map((word, i) => {
    const before = words[i - 1] ?? "";
    const program = word.slice(word.lastIndexOf("/") + 1);
    if (Object.hasOwn(SHORT_FLAGS, program)) short.add(SHORT_FLAGS[program]);
    if (i > 0 && (isSecret(before) || short.has(before))) return HIDDEN;
    const [name = ""] = word.split("=", 1);
    const isValue = name !== word && (isSecret(name) || short.has(name));
    return isValue ? `${name}=${HIDDEN}` : withoutPasswords(word);
  });
}

/**
 * Redacts the passwords in a command's arguments from another text, such as the command's output.
 */
export function outputWithoutPasswords(text: string, words: readonly string[]): string {
  const shown = commandWithoutPasswords(words);
  // Some flags take NAME:PASSWORD.
  const partsOf = (value: string) => [value, value.slice(value.indexOf(":") + 1)];
  const secrets = words.flatMap((word, i) => {
    if (shown[i] === HIDDEN) return partsOf(word);
    if (shown[i]!.endsWith(`=${HIDDEN}`)) return partsOf(word.slice(word.indexOf("=") + 1));
    return /:\/\/[^:@/]*:(.+)@/.exec(word)?.slice(1) ?? [];
  });
  const hidden = secrets.reduce((left, secret) => {
    return secret === "" ? left : left.replaceAll(secret, HIDDEN);
  }, text);
  return withoutPasswords(hidden);
}
