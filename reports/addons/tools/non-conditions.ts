// Lists what a tool prints about its run that is known not to be a condition. Every other label is
// one, unless it varies like a log line (labels.ts).
//
//  1. Secrets, hosts, dates, seeds and measurements of the machine are removed.
//  2. Versions and paths differ between base and head by design. They count only where one output
//     has several, and they may then be all that separates its benchmarks.

import { isSwitch, toDashed } from "../../redaction/names.ts";
import type { ExternalRun, LabelSource } from "./reader.ts";
import {
  hasToken,
  hideValue,
  isSecretKey,
  mayBePassword,
  redactName,
  redactSecrets,
} from "./secrets.ts";

// The patterns of keys apply to their form in `toDashed`.
const RUN_KEY = new RegExp(
  "(?:^|-)(?:date|timestamp|runstamp|started|elapsed|seed|pid|port|(?<!per-)host|host-?name|" +
    "user-?name|uuid|(?:run|session|trace|request|test|client|instance)-?id|" +
    "load-?(?:avg|average)|mhz|uptime|temperature|(?:free|available)-(?:mem|memory|ram|disk))$|" +
    "^(?:run|round|iteration|trial)$",
);
/** In a program's own text, these begin log lines. */
const LOG_PREFIX = /^(?:time|go|make|testing|coverage|debug|info|note|warn|warning|error)$/;
/** Among settings, these say where the store is, who connects, and where the output goes. */
const PLACE_KEY = new RegExp(
  "(?:hosts?|ur[il]s?|address(?:es)?|endpoints?|contact-?points?|connect(?:ion)?-?string|seeds?|" +
    "keyspace|datacenter|(?:trust|key)-?store|(?:export|out|output|log|result|report)-?file)$|" +
    "(?:^|-)(?:addr|ip|servers?|nodes?|user|login|key|dsn|region|table|database|bucket|" +
    "cluster|rack|zookeeper-quorum|namespace|collection|" +
    "(?:cluster|db|table|database|keyspace|run|user)-?name)$",
);
const VERSION_KEY = new RegExp(
  "(?:^|-)(?:commit|sha|rev|revision|branch|ref|tag|" +
    "(?<!(?:protocol|runtime|cql|format)-)version|" +
    "toolchain|build|job|executable)(?:.?(?:id|hash|time|number|name))?$|^(?:git|ci)-|" +
    "(?:dir|directory|folder|path)$",
);

/** Matches `v8.1.1` and the output of `git describe`, whatever software their key names. */
const VERSION_VALUE = /^v?\d+\.\d+\.\d+(?:[-+][\w.-]+)?$|-\d+-g[\da-f]{7,}(?:-dirty)?$/;

/** Matches a URL, `user@host`, an IP address, `host:port` or a domain name. */
const ADDRESS = new RegExp(
  String.raw`:\/\/|^jdbc:|^\S+@[\w[]|^\[?\/?(?:\d{1,3}\.){3}\d{1,3}\b|\blocalhost\b|` +
    String.raw`^[\w-]+\.[\w.-]*[a-z]:\d{4,5}\b|^[a-z\d.-]+\.(?:com|net|org|io|internal|local|lan)$`,
);
const SCHEME = /^jdbc:[a-z\d]+|^[a-z][a-z\d+]*(?=:\/\/)/;
const HOST_AND_PORT = /^[a-z][\w-]*:\d{4,5}(?:,|$)/;
/** Matches a path, a date, a time of day or a hash. */
const RUN_TEXT =
  /(?:^|[\s=.~])\/|\\|-\d\d-\d|\d:\d\d\b|\b20\d{6}[-_T]\d|\b(?!\d+[bdf]\b)(?=\d*[a-f])[\da-f]{7}/;
const PROSE = /(?:^| )\p{L}+(?: \p{L}+){3}/u;
/** A setting with more words is a query or a schema, even if it has a date in it. */
const DATE_WORDS_MAX = 6;

/** Removes the labels that are never conditions, and the secrets in the rest and in the names. */
export function screenRuns(runs: readonly ExternalRun[]): ExternalRun[] {
  return runs.map((run) => {
    const entries = [...(run.labels ?? [])].flatMap(([key, value]) =>
      screenLabel(key, value, run.labelSource),
    );
    return { ...run, name: redactName(run.name), ...(run.labels && { labels: new Map(entries) }) };
  });
}

function screenLabel(key: string, value: string, source?: LabelSource): [string, string][] {
  const dashed = toDashed(key);
  if (source === undefined && LOG_PREFIX.test(dashed)) return [];
  if (isSwitch(value)) return [[key, value]];
  if (isSecretKey(dashed)) return [];
  // `nodes=3` and `connections per host: 8` count what the key otherwise names.
  const isCount = /^\d{1,5}$/.test(value) && !/seeds?$/.test(dashed);
  const isPlace =
    source !== undefined && ((PLACE_KEY.test(dashed) && !isCount) || HOST_AND_PORT.test(value));
  if (isPlace || ADDRESS.test(value)) return listAddressOptions(key, value);
  return RUN_KEY.test(dashed) ? [] : [[key, redactSecrets(value)]];
}

/**
 * The scheme and the options of an address are settings, as the database and the write concern in
 * `mongodb://host/db?w=0`.
 */
function listAddressOptions(key: string, address: string): [string, string][] {
  // An `@` after the start of the options may be in a password of either part.
  const options = address.slice(address.lastIndexOf("@") + 1).matchAll(/[?&;]([\w.-]+)=([^&;]+)/g);
  const settings = [...options]
    .flatMap(([, name, value]) => screenLabel(name!, value!, "arguments"))
    .map(([name, value]): [string, string] => {
      return [`${key}.${name}`, mayBePassword(value) ? hideValue(value) : value];
    });
  const [scheme] = SCHEME.exec(address) ?? [];
  return scheme === undefined ? settings : [[`${key}.scheme`, scheme], ...settings];
}

/** Whether a label names a version or its place, or is text that a run made up. */
export function describesVersion(key: string, value: string, source?: LabelSource): boolean {
  if (isSwitch(value) || /^(?:debug|release)$/i.test(value)) return key === "executable";
  const isFile = source !== undefined && /(?<!pro)file(?:-?name)?$|home$/.test(toDashed(key));
  // A key that ends in `version` has already been decided by its name.
  const isVersion = isVersionKey(key) || (!/version$/i.test(key) && VERSION_VALUE.test(value));
  return isVersion || isFile || isRunText(value, source);
}

export function isVersionKey(key: string): boolean {
  return VERSION_KEY.test(toDashed(key));
}

export function isRunText(value: string, source?: LabelSource): boolean {
  if (source === undefined && PROSE.test(value)) return true;
  if (source !== undefined && value.split(" ").length > DATE_WORDS_MAX) return false;
  const isFilePath = /^[\w.-]+\/[\w./-]+\.[a-z]{2,5}$/.test(value) && source !== undefined;
  return RUN_TEXT.test(value) || isFilePath || hasToken(value) || hasUnixTime(value);
}

/** Sizes such as 1.5 GiB have as many digits, but are round. */
function hasUnixTime(value: string): boolean {
  const numbers = value.match(/(?<!\d)1[5-9]\d{8}(?:\d{3})*(?!\d)/g) ?? [];
  return numbers.some((text) => BigInt(text) % 2n ** 20n !== 0n && !/^\d{4}0+$/.test(text));
}
