// Redacts store passwords from any text that is displayed or saved.

/** The placeholder for a redacted password. */
const HIDDEN = "***";

/**
 * Removes the credentials from an address in a text: redis://me:secret@host becomes redis://host. A
 * password may contain any character, so everything up to the last "@" on the line is removed. A
 * secret in a query parameter, as in mine://host/?token=secret, is replaced with the placeholder.
 */
export function redactPasswords(text: string): string {
  const withoutCredentials = text.replace(/([a-z][a-z0-9+-]*:\/\/).*@/gi, "$1");
  return withoutCredentials.replace(
    /([?&]([\w.-]+)=)[^&#\s"']+/g,
    (parameter, start: string, name: string) => {
      return isSecret(name) ? `${start}${HIDDEN}` : parameter;
    },
  );
}

/**
 * Serialises plain data as JSON, with passwords redacted from all strings and from the `run` and
 * `undo` commands of faults.
 */
export function toRedactedJson(data: unknown): string {
  return JSON.stringify(data, (name, value: unknown) => {
    if (typeof value === "string") return redactPasswords(value);
    const isCommand = (name === "run" || name === "undo") && Array.isArray(value);
    return isCommand ? redactCommand(value) : value;
  });
}

/** Matches the names of flags, variables and settings whose value is a password. */
const SECRETS = [
  /^[\w.-]*(passw(or)?d|passphrase)$/i,
  /^([\w.-]*[_.-])?(pass|pwd|secret|token|auth)$/i,
  /^(requirepass|masterauth)$/i,
];
const isSecret = (name: string) => SECRETS.some((pattern) => pattern.test(name));

/** Password flags that `SECRETS` does not match, by program name. */
const PASSWORD_FLAGS: Readonly<Record<string, string>> = {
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
export function redactCommand(args: readonly string[]): string[] {
  const passwordFlags = new Set<string | undefined>();
  return args.map((arg, i) => {
    const previousArg = args[i - 1] ?? "";
    const program = arg.slice(arg.lastIndexOf("/") + 1);
    if (Object.hasOwn(PASSWORD_FLAGS, program)) passwordFlags.add(PASSWORD_FLAGS[program]);
    if (i > 0 && (isSecret(previousArg) || passwordFlags.has(previousArg))) return HIDDEN;
    const [name = ""] = arg.split("=", 1);
    const isValue = name !== arg && (isSecret(name) || passwordFlags.has(name));
    return isValue ? `${name}=${HIDDEN}` : redactPasswords(arg);
  });
}

/**
 * Redacts the passwords in a command's arguments from another text, such as the command's output.
 */
export function redactCommandOutput(text: string, args: readonly string[]): string {
  const shown = redactCommand(args);
  // Some flags take NAME:PASSWORD.
  const listSecretForms = (value: string) => [value, value.slice(value.indexOf(":") + 1)];
  const secrets = args.flatMap((arg, i) => {
    if (shown[i] === HIDDEN) return listSecretForms(arg);
    if (shown[i]!.endsWith(`=${HIDDEN}`)) return listSecretForms(arg.slice(arg.indexOf("=") + 1));
    return /:\/\/[^:@/]*:(.+)@/.exec(arg)?.slice(1) ?? [];
  });
  const hidden = secrets.reduce((redacted, secret) => {
    return secret === "" ? redacted : redacted.replaceAll(secret, HIDDEN);
  }, text);
  return redactPasswords(hidden);
}
