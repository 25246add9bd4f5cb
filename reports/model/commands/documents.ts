// The schema of each command's `--json` output.
//
// All of them are public formats: fields may be added, but never removed, renamed or given another
// meaning. The schemas therefore accept unknown fields. This module loads every schema, so import
// it only on demand.

import type { z } from "zod";
import { costProfileSchema } from "../cost-profile.ts";
import { engineSettingsSchema } from "../engine-settings.ts";
import { resultSchema } from "../result.ts";
import { traceSchema } from "../trace.ts";
import { checkHistorySchema } from "./check-history.ts";
import { chooseSchema } from "./choose.ts";
import {
  addedNodeSchema,
  clusterStatusSchema,
  clusterUpSchema,
  keyReplicasSchema,
  keyValueSchema,
  ringChangeSchema,
  scanEntrySchema,
  startedAgentSchema,
  startedNodeSchema,
  startedStoreSchema,
} from "./cluster.ts";
import { conformSchema } from "./conform.ts";
import { doctorSchema } from "./doctor.ts";
import { driversSchema } from "./drivers.ts";
import { faultResultSchema } from "./fault-result.ts";
import { calibrationSchema, gateAbSchema, gateHistorySchema, gateSchema } from "./gate.ts";
import { generateSchema } from "./generate.ts";
import { logSummarySchema } from "./hlog.ts";
import { publishSchema } from "./publish.ts";
import { predictionSchema, quorumSchema } from "./quorum.ts";
import { repairSchema } from "./repair.ts";
import { simSchema } from "./sim.ts";
import { verifySchema } from "./verify.ts";
import { chartPathsSchema, reportPathsSchema } from "./written-files.ts";

export interface JsonDocument {
  readonly title: string;
  readonly schema: z.ZodType;
}

const RESULT = { title: "A ringbench result", schema: resultSchema };

/** The documents, keyed by command, plus a flag where the flag selects a different document. */
export const DOCUMENTS = {
  choose: { title: "The recommendation of ringbench choose", schema: chooseSchema },
  engines: RESULT,
  "engines --suite faults": {
    title: "The results of ringbench engines --suite faults",
    schema: faultResultSchema,
  },
  run: RESULT,
  "ycsb load": RESULT,
  "ycsb run": RESULT,
  quorum: { title: "The measurements of ringbench quorum", schema: quorumSchema },
  "quorum --predict": {
    title: "The predictions of ringbench quorum --predict",
    schema: predictionSchema,
  },
  "quorum --calibrate": { title: "The cost profile of an engine", schema: costProfileSchema },
  trace: { title: "The description of a trace", schema: traceSchema },
  settings: { title: "Engine settings", schema: engineSettingsSchema },
  "drivers list": { title: "The state of the built-in drivers", schema: driversSchema },
  report: { title: "The files of a report", schema: reportPathsSchema },
  charts: { title: "The exported chart files", schema: chartPathsSchema },
  publish: { title: "The results that ringbench publish wrote or checked", schema: publishSchema },
  "gate compare": { title: "The verdict of ringbench gate compare", schema: gateSchema },
  "gate ab": { title: "The verdict of ringbench gate ab", schema: gateAbSchema },
  "gate calibrate": {
    title: "The smallest slowdowns that a gate can detect",
    schema: calibrationSchema,
  },
  "gate history": { title: "The results of ringbench gate history", schema: gateHistorySchema },
  "check-history": { title: "The results of ringbench check-history", schema: checkHistorySchema },
  hlog: { title: "The summary of an interval log", schema: logSummarySchema },
  generate: { title: "The item counts from ringbench generate", schema: generateSchema },
  conform: { title: "The results of ringbench conform", schema: conformSchema },
  verify: { title: "The results of ringbench verify", schema: verifySchema },
  repair: { title: "The data recovered by ringbench repair", schema: repairSchema },
  doctor: { title: "The results of ringbench doctor", schema: doctorSchema },
  sim: { title: "The results of ringbench sim", schema: simSchema },
  node: { title: "A running node", schema: startedNodeSchema },
  agent: { title: "A running agent", schema: startedAgentSchema },
  "stores up": { title: "A running database", schema: startedStoreSchema },
  "cluster up": { title: "A running cluster", schema: clusterUpSchema },
  "cluster start": { title: "A running node", schema: startedNodeSchema },
  "cluster add": { title: "A node that has joined", schema: addedNodeSchema },
  "cluster status": { title: "The state of a cluster", schema: clusterStatusSchema },
  "cluster join": { title: "A ring change", schema: ringChangeSchema },
  "cluster leave": { title: "A ring change", schema: ringChangeSchema },
  "cluster replace": { title: "A ring change", schema: ringChangeSchema },
  get: { title: "A key and its values", schema: keyValueSchema },
  "get --replicas": { title: "The replicas of a key", schema: keyReplicasSchema },
  put: { title: "A key and its values", schema: keyValueSchema },
  delete: { title: "A key and its values", schema: keyValueSchema },
  scan: {
    title: "One key and its values in the output of ringbench scan",
    schema: scanEntrySchema,
  },
} as const satisfies Readonly<Record<string, JsonDocument>>;

export type DocumentName = keyof typeof DOCUMENTS;
