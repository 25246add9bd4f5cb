// Finds the secrets in addresses and in the arguments of commands.

import { HIDDEN, isSecret } from "./names.ts";

/** Returns what a secret is replaced with. `name` is that of its setting, flag or variable. */
export type ReplaceSecret = (value: string, name: string) => string;

/**
 * Matches the credentials of an address, with their "@". A password may contain any character, so
 * they extend to the last "@" before the next address.
 */
export const CREDENTIALS = /(?<=\w:\/\/)(?<!\bfile:\/\/)(?:(?![, ][^\s,@]*:\/\/).)*@/gi;

/**
 * Removes the credentials from an address in a text: redis://me:secret@host becomes redis://host. A
 * secret in a query parameter, as in mine://host/?token=secret, is replaced with the placeholder.
 */
export function redactPasswords(text: string): string {
  return text
    .replace(CREDENTIALS, "")
    .replace(/([?&]([\w.-]+)=)([^&#\s"']+)/g, (parameter, start, name, value) => {
      return isSecret(name, value) ? `${start}${HIDDEN}` : parameter;
    });
}

/**
 * Serialises a plan or a row in the form that identifies it. The passwords of addresses and of the
 * commands of faults are left out, because they only give access, and change no measurement.
 */
export function toRedactedJson(data: unknown): string {
  return JSON.stringify(data, (name, value: unknown) => {
    if (typeof value === "string") return redactPasswords(value);
    const isCommand = (name === "run" || name === "undo") && Array.isArray(value);
    return isCommand ? redactCommand(value) : value;
  });
}

/** The password flags that have no telling name, by program. */
export const PASSWORD_FLAGS: ReadonlyMap<string, string> = new Map([
  ["redis-cli", "-a"],
  ["valkey-cli", "-a"],
  ["cqlsh", "-p"],
  ["sshpass", "-p"],
  ["curl", "-u"],
  ["etcdctl", "--user"],
  ["nodetool", "-pw"],
]);

/** Replaces the values of names such as `--password` or `PGPASSWORD=` in a command's arguments. */
export function mapCommandSecrets(args: readonly string[], replace: ReplaceSecret): string[] {
  const passwordFlags = new Set<string | undefined>();
  return args.map((arg, i) => {
    const previousArg = args[i - 1] ?? "";
    passwordFlags.add(PASSWORD_FLAGS.get(arg.slice(arg.lastIndexOf("/") + 1)));
    if (passwordFlags.has(previousArg)) return replace(arg, "password");
    const isValue = /^[\w.-]+$/.test(previousArg) && !arg.startsWith("--");
    if (isValue && isSecret(previousArg, arg)) return replace(arg, previousArg);
    const [, name, value = ""] = /^([^=\s]+)=(.*)$/s.exec(arg) ?? [];
    if (name === undefined) return arg;
    if (passwordFlags.has(name)) return `${name}=${replace(value, "password")}`;
    // A list of an engine's settings, or an address, may go on after the secret.
    const isWhole = /^[\w.-]+$/.test(name) && args[i - 1] !== "--setting";
    return isWhole && isSecret(name, value) ? `${name}=${replace(value, name)}` : arg;
  });
}

/** Redacts the passwords in a command's arguments, including those in addresses. */
export function redactCommand(args: readonly string[]): string[] {
  return mapCommandSecrets(args, () => HIDDEN).map(redactPasswords);
}

/**
 * Redacts the passwords in a command's arguments from another text, such as the command's output.
 */
export function redactCommandOutput(text: string, args: readonly string[]): string {
  const secrets = args.flatMap((arg) => /:\/\/[^:@/]*:(.+)@/.exec(arg)?.slice(1) ?? []);
  mapCommandSecrets(args, (value) => {
    // Some flags take NAME:PASSWORD.
    secrets.push(value, value.slice(value.indexOf(":") + 1));
    return value;
  });
  const hidden = secrets.reduce((redacted, secret) => {
    return secret === "" ? redacted : redacted.replaceAll(secret, HIDDEN);
  }, text);
  return redactPasswords(hidden);
}
