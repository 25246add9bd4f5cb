// Records the traces of a result as a setting. A trace is identified by its content, so a gate
// treats another recording like any other changed setting, and ignores where the file is.

import type { Result } from "../../../reports/model/result.ts";
import {
  formatTraceHash,
  omitTraceMappings,
  TRACE_SETTING,
} from "../../../reports/stored/gate-keys.ts";
import { HASH_DIGITS } from "./workload-files.ts";

type Configuration = Readonly<Record<string, string>>;

export function listTraceSettings({ traces }: Result): [string, string][] {
  const all = traces?.map(({ sha256, mapping }) => {
    return formatTraceHash(sha256.slice(0, HASH_DIGITS), mapping);
  });
  const hashes = [...new Set(all)].sort();
  return hashes.length === 0 ? [] : [[TRACE_SETTING, `SHA-256 ${hashes.join(", ")}`]];
}

/**
 * Returns a configuration in a form that equals that of the others with the same trace. Earlier
 * releases stored only the path, so their trace is taken for the first known one with that path,
 * under the first mapping.
 *
 * @param all the configurations that are compared, the oldest first
 */
export function alignTrace(own: Configuration, all: readonly Configuration[]): Configuration {
  const known = all.filter((each) => TRACE_SETTING in each);
  const hash = (TRACE_SETTING in own ? own : known.find(({ trace }) => trace === own.trace))?.[
    TRACE_SETTING
  ];
  if (hash === undefined) return own;
  const { trace } = known.find((each) => each[TRACE_SETTING] === hash)!;
  const content = own[TRACE_SETTING] ?? omitTraceMappings(hash);
  return { ...own, ...(own.trace && trace && { trace }), [TRACE_SETTING]: content };
}
