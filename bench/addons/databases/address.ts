// Parses store addresses in the form in which hosting providers print them. A `ServedKind` is the
// adapter for one kind of external database.
//
// Invariants:
//  I1. No part of a password is ever mistaken for a host: an ambiguous address is rejected.
//  I2. Every part of an address, including TLS settings, is either used or rejected by name.
//  I3. No message contains a user name, a password or the value of a parameter.

import { redactPasswords } from "../../../reports/redaction/commands.ts";
import { StoreError } from "../../system/store-error.ts";
import { ADDRESS_RULES } from "./address-rules.ts";
import { parseLogin } from "./login.ts";
import { MEMBERS_PARAMETER, type ServedKind } from "./served-store.ts";

export const PASSWORD_VARIABLE = "RINGBENCH_STORE_PASSWORD";

interface AddressParts {
  /** The scheme and credentials, up to and including the "@" before the hosts. */
  readonly login: string;
  readonly hosts: readonly string[];
  /** Everything from the first "/", "?" or "#" after the hosts. */
  readonly rest: string;
}

/**
 * Parses an address. For a host list `A,B,C`, the URL has A as its host and "B,C" in the parameter
 * `members`.
 *
 * @param isUserModule whether the kind comes from a user's module, which validates the path and
 *        parameters itself
 * @throws StoreError STORE_ADDRESS
 */
export function readAddress(text: string, kind: ServedKind, isUserModule: boolean): URL {
  const createError = (what: string) =>
    new StoreError("STORE_ADDRESS", `${redactAddress(text)}: ${what}`);
  const { login, hosts, rest } = splitAddress(text);
  if (rest.includes("@") && (!isUserModule || login.includes("@")))
    throw createError(AMBIGUOUS_HOST_MESSAGE);
  const [first = "", ...others] = hosts;
  if (others.length > 0 && rest.startsWith("//")) {
    throw createError(
      `list all servers after a single ${kind.schemes[0]}://, as in HOST:PORT,HOST:PORT`,
    );
  }
  // `kind.members` is whether the store accepts a list of servers.
  if (others.length > 0 && kind.members !== true) {
    throw createError(
      `the address lists ${hosts.length} servers, but ${kind.name} ` +
        "accepts only one: specify one of them",
    );
  }
  const hasNoHost = /%2f/i.test(first) || (first === "" && login.includes("@"));
  if (!isUserModule && hasNoHost) throw createError(NO_HOST_MESSAGE);
  const url = URL.parse(`${login}${first}${rest}`);
  const areHosts = others.every((host) => host !== "" && URL.canParse(`any://${host}`));
  if (url === null || !areHosts)
    throw createError("specify each server as HOST:PORT or [IPv6]:PORT");
  if (!isUserModule) {
    rejectUnsupportedParts(url, kind.name, createError);
    // Default to localhost, as drivers do. A URL without a host cannot hold a password.
    if (url.hostname === "") url.hostname = "localhost";
  }
  if (others.length > 0) url.searchParams.set(MEMBERS_PARAMETER, others.join());
  return url;
}

/**
 * Returns the part of an address that is safe to display, even if the address is malformed, as in
 * redis//:secret@HOST.
 */
export function redactAddress(text: string): string {
  // Keep only the first word, since others may be passwords, as in "host=HOST password=secret".
  const [firstWord = ""] = redactPasswords(text).split(/(?<!,)\s/);
  if (firstWord.includes("://")) return firstWord;
  return firstWord.includes("=") ? "this" : firstWord.slice(firstWord.lastIndexOf("@") + 1);
}

const AMBIGUOUS_HOST_MESSAGE =
  'an "@" after the first "/", "?" or "#" makes the host ambiguous: encode / as %2F, ? as ' +
  "%3F, # as %23 and @ as %40 in user names and passwords, or set the password in " +
  PASSWORD_VARIABLE;
const NO_HOST_MESSAGE =
  "the address has no HOST:PORT, and Unix sockets are not " +
  "supported: use 127.0.0.1:PORT for this machine";

function splitAddress(text: string): AddressParts {
  const [, scheme, authority, rest] = /^([^/]*:\/\/)([^/?#]*)(.*)$/s.exec(text)!;
  const at = authority!.lastIndexOf("@") + 1;
  return {
    login: scheme! + authority!.slice(0, at),
    hosts: authority!.slice(at).split(/,\s*/),
    rest: rest!,
  };
}

/**
 * Throws the error that `createError` builds for the first part of the URL that the named store
 * does not support.
 */
function rejectUnsupportedParts(
  url: URL,
  name: string,
  createError: (what: string) => StoreError,
): void {
  // `used` maps each supported parameter to its accepted values.
  const { path, pathAdvice, used, parameterAdvice } = ADDRESS_RULES[name]!;
  const names = [...url.searchParams.keys()];
  for (const [i, parameter] of names.entries()) {
    const values = Object.hasOwn(used, parameter) ? used[parameter]! : undefined;
    const advice = Object.hasOwn(parameterAdvice, parameter)
      ? parameterAdvice[parameter]
      : "remove it";
    if (values === undefined)
      throw createError(`the parameter ${parameter} is not supported: ${advice}`);
    if (names.indexOf(parameter) !== i)
      throw createError(`the parameter ${parameter} appears more than once`);
    if (values === "any" || values.includes(url.searchParams.get(parameter)!)) continue;
    throw createError(`${parameter} must be one of ${values.join(", ")}: ${advice}`);
  }
  if (url.hash !== "") throw createError("the address must not contain a fragment (#...)");
  if (!path.test(url.pathname)) throw createError(pathAdvice);
  // Called only for validation: it throws if the user name or password has an invalid "%" escape.
  parseLogin(url);
}
