// The fields of the spec of `start`.

import { START_SECONDS } from "../../../reports/text/choice/start-advice.ts";
import { WITHOUT_ACCESS_SETTINGS } from "../../spec/access.ts";
import { SpecFields, WITH_CODE } from "../../spec/fields.ts";
import { SIDE_BY_SIDE_SETTINGS } from "../choose/questions/spec.ts";

const LIST = { isList: true } as const;

export const START_FIELDS = new SpecFields(
  "start",
  [
    {
      flag: "--engines <name,...>",
      text: "engines to compare alone (default: hashlog, lsm and memory)",
    },
    {
      flag: "--seconds <n>",
      text: "approximate time for YCSB A, C and E on all engines, without loading",
      default: String(START_SECONDS),
    },
    {
      flag: "--quorum-operations <n>",
      text: "also simulate each R and W, with this many operations; 0 skips all clusters",
    },
    WITH_CODE,
  ],
  {
    ...SIDE_BY_SIDE_SETTINGS,
    ...WITHOUT_ACCESS_SETTINGS,
    "cluster.costs": {},
    workload: LIST,
    load: LIST,
    memory: LIST,
    "workload.compressionRatio": { defaultDescription: "YCSB's random bytes" },
    "load.clients": { defaultDescription: "1" },
  },
);

/** A spec with defaults applied. Only the fields that `start` reads directly are listed. */
export interface StartSpec {
  readonly engines?: string;
  readonly seconds: string;
  readonly quorumOperations?: string;
  readonly costs?: string;
  /** Whether to embed the source of the user's modules in the result. */
  readonly withCode?: true;
}
