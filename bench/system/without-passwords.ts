// Text that is shown or stored never has the password of a store in it.

/** What stands for a password in a command. */
const HIDDEN = "***";

/**
 * Removes name and password from the address in a text: redis://me:secret@host becomes redis://host.
 * A password may have any character, so everything up to the last "@" of the line goes. One that is
 * a parameter is hidden: mine://host/?token=secret
 */
export function withoutPasswords(text: string): string {
  const places = text.replace(/([a-z][a-z0-9+-]*:\/\/).*@/gi, "$1");
  return places.replace(/([?&]([\w.-]+)=)[^&#\s"']+/g, (parameter, start: string, name: string) => {
    return isSecret(name) ? `${start}${HIDDEN}` : parameter;
  });
}

/** Plain data as JSON, each text in it without passwords, and so the commands of faults. */
export function jsonWithoutPasswords(data: unknown): string {
  return JSON.stringify(data, (name, value: unknown) => {
    if (typeof value === "string") return withoutPasswords(value);
    const isCommand = (name === "run" || name === "undo") && Array.isArray(value);
    return isCommand ? commandWithoutPasswords(value) : value;
  });
}

/** Names of flags, variables and settings that have a password for a value. */
const SECRETS = [
  /^[\w.-]*(passw(or)?d|passphrase)$/i,
  /^([\w.-]*[_.-])?(pass|pwd|secret|token|auth)$/i,
  /^(requirepass|masterauth)$/i,
];
const isSecret = (name: string) => SECRETS.some((each) => each.test(name));

/** Flags whose names do not say it, by the programs that have them. */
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
 * Hides the passwords in the words of a command: those in addresses, and the values of names such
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

/** Hides in a text, such as what a command has printed, the passwords that the command has. */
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
