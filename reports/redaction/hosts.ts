// Replaces the names and addresses of machines with `host-1.invalid`, `host-2.invalid` and so on.

import { type Field, isMessage, isSourceCode, mapTexts, toAlternatives } from "./walk.ts";

/** No resolver knows the domain `invalid` (RFC 2606), so a rerun cannot reach such a host. */
export const HIDDEN_HOST = /\bhost-\d+\.invalid\b/g;

const HOST = String.raw`\[[\da-f:.]+\]|[a-z\d](?:[\w.-]*[a-z\d])?`;
const IP = String.raw`(?:\d{1,3}\.){3}\d{1,3}`;
/** Matches the hosts of an address, which may list several. */
const IN_ADDRESS = new RegExp(
  String.raw`(?<=:\/\/(?:[^\s/@]*@)?(?:[\w.[\]:-]+,)*)(?:${HOST})(?![^\s/,]*@|[\w.+-]*:\/\/)`,
  "gi",
);
const WITH_PORT = new RegExp(String.raw`(?<=^|[\s,=@(])(?:${HOST})(?=:\d{2,5}(?:[\s,/)]|$))`, "gi");
const IN_LIST = new RegExp(`(?<=^|,)(?:${HOST})(?=$|,)`, "gi");
const IN_SETTING = new RegExp(String.raw`(?<=\b\w*host(?:name)?=|--host[ =])(?:${HOST})`, "gi");
const IN_ERROR = new RegExp(
  String.raw`(?<=\b(?:ENOTFOUND|EAI_AGAIN|ECONN\w+|ETIMEDOUT|EHOSTUNREACH) )(?!::)(?:${HOST})|` +
    String.raw`(?<![\w.-])${IP}(?![\w-]|\.\d)|(?<![\w./-])[\w-]+(?:\.[\w-]+)+(?=:\d{4,5}\b(?!:))`,
  "gi",
);
const HOST_SETTING = /(?:host(?:name)?s?|contactPoints?)$/i;
const ADDRESS_FIELD =
  /(?:address(?:es)?|agents?|endpoints?|servers?|nodes?|target|cluster|store|command|run|undo)$/i;
const SPARED =
  /^(?:localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]|[\d]+|host-\d+\.invalid)$|\.[cm]?[jt]s$/i;

function listPatterns(field: Field): RegExp[] {
  // The links in code and in advice lead to public pages, so a host is not learned from them.
  if (isSourceCode(field)) return [];
  if (isMessage(field)) return [IN_ERROR];
  if (field.name === "source" || field.name === "title") return [];
  if (field.isSetting && HOST_SETTING.test(field.name)) return [IN_ADDRESS, WITH_PORT, IN_LIST];
  return [IN_ADDRESS, IN_SETTING, ...(ADDRESS_FIELD.test(field.name) ? [WITH_PORT] : [])];
}

/** @param ownName the name of this machine, which a message may have without any context */
export function hideHosts<T>(document: T, ownName = ""): T {
  const hosts = new Set<string>();
  let hiddenCount = 0;
  const own = new RegExp(`(?<![\\w.-])${RegExp.escape(ownName)}(?![\\w-])`, "g");
  mapTexts(document, {
    text: (text, field) => {
      const patterns = [...listPatterns(field), ...(isUnmistakable(ownName) ? [own] : [])];
      for (const [host] of patterns.flatMap((pattern) => [...text.matchAll(pattern)]))
        if (!SPARED.test(host)) hosts.add(host);
      for (const [host] of text.matchAll(HIDDEN_HOST))
        hiddenCount = Math.max(hiddenCount, Number.parseInt(host.slice("host-".length), 10));
      return text;
    },
  });
  if (hosts.size === 0) return document;
  const sorted = [...hosts].sort();
  const hide = (host: string) => {
    return hosts.has(host) ? `host-${hiddenCount + sorted.indexOf(host) + 1}.invalid` : host;
  };
  // A host named `redis` is replaced only where a host stands, because an engine has that name too.
  const anywhere = new RegExp(
    `(?<![\\w.-])(?:(?:${toAlternatives(sorted.filter(isUnmistakable))})(?![\\w-]|\\.\\w)|` +
      `(?:${toAlternatives(sorted)})(?=:\\d))`,
    "g",
  );
  return mapTexts(document, {
    text: (text, field) => {
      const patterns = [anywhere, IN_ADDRESS, ...listPatterns(field)];
      return patterns.reduce((hidden, pattern) => hidden.replace(pattern, hide), text);
    },
  });
}

function isUnmistakable(host: string): boolean {
  return host.length >= 4 && /[\d.:-]/.test(host);
}
