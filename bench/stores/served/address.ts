// Parses store addresses in the form in which hosting providers print them.
//
// Invariants:
//  I1. No part of a password is ever mistaken for a host: an ambiguous address is rejected.
//  I2. Every part of an address, including TLS settings, is either used or rejected by name.
//  I3. No message contains a user name, a password or the value of a parameter.

import { StoreError } from "../../system/store-error.ts";
import { withoutPasswords } from "../../system/without-passwords.ts";
import { RULES } from "./address-rules.ts";
import { loginOf } from "./login.ts";
import { MEMBERS, type ServedKind } from "./served-store.ts";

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
export function readAddress(text: string, kind: ServedKind, isOwn: boolean): URL {
  const refuse = (what: string) => new StoreError("STORE_ADDRESS", `${placeIn(text)}: ${what}`);
  const { login, hosts, rest } = partsOf(text);
  if (rest.includes("@") && (!isOwn || login.includes("@"))) throw refuse(AMBIGUOUS);
  const [first = "", ...others] = hosts;
  if (others.length > 0 && rest.startsWith("//")) {
    throw refuse(
      `list all servers after a single ${kind.schemes[0]}://, as in HOST:PORT,HOST:PORT`,
    );
  }
  if (others.length > 0 && kind.members !== true) {
    throw refuse(
      `the address lists ${hosts.length} servers, but ${kind.name} ` +
        "accepts only one: specify one of them",
    );
  }
  const hasNoHost = /%2f/i.test(first) || (first === "" && login.includes("@"));
  if (!isOwn && hasNoHost) throw refuse(SOCKET);
  const url = URL.parse(`${login}${first}${rest}`);
  const areHosts = others.every((host) => host !== "" && URL.canParse(`any://${host}`));
  if (url === null || !areHosts) throw refuse("specify each server as HOST:PORT or [IPv6]:PORT");
  if (!isOwn) {
    refuseUnknown(url, kind.name, refuse);
    // Default to localhost, as drivers do. A URL without a host cannot hold a password.
    if (url.hostname === "") url.hostname = "localhost";
  }
  if (others.length > 0) url.searchParams.set(MEMBERS, others.join());
  return url;
}

/**
 * Returns the part of an address that is safe to display, even if the address is malformed, as in
 * redis//:secret@HOST.
 */
export function placeIn(text: string): string {
  // Keep only the first word, since others may be passwords, as in "host=HOST password=secret".
  const [place = ""] = withoutPasswords(text).split(/(?<!,)\s/);
  if (place.includes("://")) return place;
  return place.includes("=") ? "this" : place.slice(place.lastIndexOf("@") + 1);
}

const AMBIGUOUS =
  'an "@" after the first "/", "?" or "#" makes the host ambiguous: encode / as %2F, ? as ' +
  "%3F, # as %23 and @ as %40 in user names and passwords, or set the password in " +
  PASSWORD_VARIABLE;
const SOCKET =
  "the address has no HOST:PORT, and Unix sockets are not " +
  "supported: use 127.0.0.1:PORT for this machine";

function partsOf(text: string): AddressParts {
  const [, scheme, place, rest] = /^([^/]*:\/\/)([^/?#]*)(.*)$/s.exec(text)!;
  const at = place!.lastIndexOf("@") + 1;
  return {
    login: scheme! + place!.slice(0, at),
    hosts: place!.slice(at).split(/,\s*/),
    rest: rest!,
  };
}

/**
 * Throws the error that `createError` builds for the first part of the URL that the named store
 * does not support.
 */
function refuseUnknown(url: URL, name: string, refuse: (what: string) => StoreError): void {
  const { path, pathCure, used, instead } = RULES[name]!;
  const names = [...url.searchParams.keys()];
  for (const [i, parameter] of names.entries()) {
    const values = Object.hasOwn(used, parameter) ? used[parameter]! : undefined;
    const cure = Object.hasOwn(instead, parameter) ? instead[parameter] : "remove it";
    if (values === undefined) throw refuse(`the parameter ${parameter} is not supported: ${cure}`);
    if (names.indexOf(parameter) !== i)
      throw refuse(`the parameter ${parameter} appears more than once`);
    if (values === "any" || values.includes(url.searchParams.get(parameter)!)) continue;
    throw refuse(`${parameter} must be one of ${values.join(", ")}: ${cure}`);
  }
  if (url.hash !== "") throw refuse("the address must not contain a fragment (#...)");
  if (!path.test(url.pathname)) throw refuse(pathCure);
  // Called only for validation: it throws if the user name or password has an invalid "%" escape.
  loginOf(url);
}
