// The schema of what each command prints with `--json`.
//
// All are public formats: fields may be added, but never removed, renamed or given another meaning.
// So the schemas accept unknown fields. This module loads all of them: import it on demand.

import type { z } from "zod";
import { checkHistorySchema } from "./check-history.ts";
import { chooseSchema } from "./choose.ts";
import {
  addedNodeSchema,
  clusterStatusSchema,
  clusterUpSchema,
  keyValueSchema,
  ringChangeSchema,
  scanEntrySchema,
  startedAgentSchema,
  startedNodeSchema,
  startedStoreSchema,
} from "./cluster.ts";
import { conformSchema } from "./conform.ts";
import { doctorSchema } from "./doctor.ts";
import { engineSettingsSchema } from "./engine-settings.ts";
import { faultResultSchema } from "./fault-result.ts";
import { calibrationSchema, gateAbSchema, gateHistorySchema, gateSchema } from "./gate.ts";
import { generateSchema } from "./generate.ts";
import { logSummarySchema } from "./hlog.ts";
import { publishSchema } from "./publish.ts";
import { predictionSchema, quorumSchema } from "./quorum.ts";
import { repairSchema } from "./repair.ts";
import { resultSchema } from "./result.ts";
import { simSchema } from "./sim.ts";
import { verifySchema } from "./verify.ts";
import { chartPathsSchema, reportPathsSchema } from "./written-files.ts";

export interface JsonDocument {
  readonly title: string;
  readonly schema: z.ZodType;
}

const RESULT = { title: "A result of ringbench", schema: resultSchema };

/** By command, followed by a flag if that selects another document. */
export const DOCUMENTS = {
  choose: { title: "What ringbench choose recommends", schema: chooseSchema },
  engines: RESULT,
  "engines --suite faults": {
    title: "What ringbench engines --suite faults found",
    schema: faultResultSchema,
  },
  run: RESULT,
  "ycsb load": RESULT,
  "ycsb run": RESULT,
  quorum: { title: "What ringbench quorum measures", schema: quorumSchema },
  "quorum --predict": {
    title: "What ringbench quorum --predict predicts",
    schema: predictionSchema,
  },
  settings: { title: "The settings of engines", schema: engineSettingsSchema },
  report: { title: "The files of a report", schema: reportPathsSchema },
  charts: { title: "The files of charts", schema: chartPathsSchema },
  publish: { title: "What ringbench publish wrote or checked", schema: publishSchema },
  "gate compare": { title: "The verdict of ringbench gate compare", schema: gateSchema },
  "gate ab": { title: "The verdict of ringbench gate ab", schema: gateAbSchema },
  "gate calibrate": { title: "What a gate can detect", schema: calibrationSchema },
  "gate history": { title: "What ringbench gate history found", schema: gateHistorySchema },
  "check-history": { title: "What ringbench check-history found", schema: checkHistorySchema },
  hlog: { title: "The summary of an interval log", schema: logSummarySchema },
  generate: { title: "What ringbench generate drew", schema: generateSchema },
  conform: { title: "What ringbench conform found", schema: conformSchema },
  verify: { title: "What ringbench verify found", schema: verifySchema },
  repair: { title: "What ringbench repair saved", schema: repairSchema },
  doctor: { title: "What ringbench doctor found", schema: doctorSchema },
  sim: { title: "What ringbench sim saw", schema: simSchema },
  node: { title: "A node that serves", schema: startedNodeSchema },
  agent: { title: "An agent that listens", schema: startedAgentSchema },
  "stores up": { title: "A database that serves", schema: startedStoreSchema },
  "cluster up": { title: "A cluster that serves", schema: clusterUpSchema },
  "cluster start": { title: "A node that serves", schema: startedNodeSchema },
  "cluster add": { title: "A node that has joined", schema: addedNodeSchema },
  "cluster status": { title: "The state of a cluster", schema: clusterStatusSchema },
  "cluster join": { title: "A change of the ring", schema: ringChangeSchema },
  "cluster leave": { title: "A change of the ring", schema: ringChangeSchema },
  "cluster replace": { title: "A change of the ring", schema: ringChangeSchema },
  get: { title: "A key and its values", schema: keyValueSchema },
  put: { title: "A key and its values", schema: keyValueSchema },
  delete: { title: "A key and its values", schema: keyValueSchema },
  scan: { title: "One line of ringbench scan", schema: scanEntrySchema },
} as const satisfies Readonly<Record<string, JsonDocument>>;

export type DocumentName = keyof typeof DOCUMENTS;
