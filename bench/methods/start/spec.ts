// The fields of the spec of `start`.

import { SpecFields, WITH_CODE } from "../../spec/fields.ts";
import { SIDE_BY_SIDE } from "../choose/spec.ts";

const LIST = { isList: true } as const;

export const START_FIELDS = new SpecFields(
  "start",
  [
    { flag: "--engines <name,...>", text: "which (default: as the preset first-look says)" },
    {
      flag: "--seconds <n>",
      text: "approximate time for the engines, in each comparison",
      default: "115",
    },
    {
      flag: "--quorum-operations <n>",
      text: "for each R and W; 0: none (default: as in the preset)",
    },
    WITH_CODE,
  ],
  {
    ...SIDE_BY_SIDE,
    workload: LIST,
    load: LIST,
    memory: LIST,
    "workload.compressionRatio": { otherwise: "YCSB's random bytes" },
    "load.clients": { otherwise: "as in the preset" },
  },
);

/** A spec with its defaults. It lists only the fields that `start` reads by itself. */
export interface StartSpec {
  readonly engines?: string;
  readonly seconds: string;
  readonly quorumOperations?: string;
  readonly withCode?: true;
}
