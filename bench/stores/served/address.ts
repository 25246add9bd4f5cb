// Reads the addresses of stores as their providers print them.
//
// Invariants:
//  I1. No part of a password is taken for a host: an address with two meanings is refused.
//  I2. Each part of an address is used, or refused by its name, and so is TLS.
//  I3. No message has a name, a password or the value of a parameter.

import { StoreError } from "../../system/store-error.ts";
import { withoutPasswords } from "../../system/without-passwords.ts";
import { RULES } from "./address-rules.ts";
import { loginOf } from "./login.ts";
import { MEMBERS, type ServedKind } from "./served-store.ts";

export const PASSWORD_VARIABLE = "RINGBENCH_STORE_PASSWORD";

interface AddressParts {
  /** Up to the "@" in front of the hosts. */
  readonly login: string;
  readonly hosts: readonly string[];
  /** From the "/", "?" or "#" behind the hosts. */
  readonly rest: string;
}

/**
 * The URL of `A,B,C` has A as its host, and "B,C" as the parameter `members`.
 *
 * @param isOwn whether the kind is of a user's own module, which reads path and parameters itself
 * @throws StoreError STORE_ADDRESS
 */
export function readAddress(text: string, kind: ServedKind, isOwn: boolean): URL {
  const refuse = (what: string) => new StoreError("STORE_ADDRESS", `${placeIn(text)}: ${what}`);
  const { login, hosts, rest } = partsOf(text);
  if (rest.includes("@") && (!isOwn || login.includes("@"))) throw refuse(AMBIGUOUS);
  const [first = "", ...others] = hosts;
  if (others.length > 0 && rest.startsWith("//")) {
    throw refuse(`name all servers behind one ${kind.schemes[0]}://, as in HOST:PORT,HOST:PORT`);
  }
  if (others.length > 0 && kind.members !== true) {
    throw refuse(`it names ${hosts.length} servers, and ${kind.name} takes one: name one of them`);
  }
  const hasNoHost = /%2f/i.test(first) || (first === "" && login.includes("@"));
  if (!isOwn && hasNoHost) throw refuse(SOCKET);
  const url = URL.parse(`${login}${first}${rest}`);
  const areHosts = others.every((host) => host !== "" && URL.canParse(`any://${host}`));
  if (url === null || !areHosts) throw refuse("write each server as HOST:PORT, or [IPv6]:PORT");
  if (!isOwn) {
    refuseUnknown(url, kind.name, refuse);
    // As drivers do; a URL without a host could have no password.
    if (url.hostname === "") url.hostname = "localhost";
  }
  if (others.length > 0) url.searchParams.set(MEMBERS, others.join());
  return url;
}

/** What may be shown of an address, also of one that is written wrongly: redis//:secret@HOST */
export function placeIn(text: string): string {
  // Other words may be passwords too, as in "host=HOST password=secret".
  const [place = ""] = withoutPasswords(text).split(/(?<!,)\s/);
  if (place.includes("://")) return place;
  return place.includes("=") ? "this" : place.slice(place.lastIndexOf("@") + 1);
}

const AMBIGUOUS =
  'an "@" behind the first "/", "?" or "#" leaves open which part is the host: write / as %2F, ' +
  "? as %3F, # as %23 and @ as %40 in names and passwords, or give the password in " +
  PASSWORD_VARIABLE;
const SOCKET =
  "it names no HOST:PORT, and sockets are not reached: write 127.0.0.1:PORT for this machine";

function partsOf(text: string): AddressParts {
  const [, scheme, place, rest] = /^([^/]*:\/\/)([^/?#]*)(.*)$/s.exec(text)!;
  const at = place!.lastIndexOf("@") + 1;
  return {
    login: scheme! + place!.slice(0, at),
    hosts: place!.slice(at).split(/,\s*/),
    rest: rest!,
  };
}

/** Throws what `refuse` makes of the first part that the store of this name would not use. */
function refuseUnknown(url: URL, name: string, refuse: (what: string) => StoreError): void {
  const { path, pathCure, used, instead } = RULES[name]!;
  const names = [...url.searchParams.keys()];
  for (const [i, parameter] of names.entries()) {
    const values = Object.hasOwn(used, parameter) ? used[parameter]! : undefined;
    const cure = Object.hasOwn(instead, parameter) ? instead[parameter] : "leave it out";
    if (values === undefined) throw refuse(`the parameter ${parameter} is not used: ${cure}`);
    if (names.indexOf(parameter) !== i) throw refuse(`${parameter} is given twice`);
    if (values === "any" || values.includes(url.searchParams.get(parameter)!)) continue;
    throw refuse(`${parameter} is one of ${values.join(", ")}: ${cure}`);
  }
  if (url.hash !== "") throw refuse("nothing may follow a #");
  if (!path.test(url.pathname)) throw refuse(pathCure);
  // Its message names the part that has a "%" too many.
  loginOf(url);
}
