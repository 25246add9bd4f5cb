// The work of `ringbench trace`: reads a trace, describes it, and fits its model. It writes
// nothing, so it can be ended at any time.

import { formatCount } from "../../../reports/format.ts";
import type { TraceDocument } from "../../../reports/model/trace.ts";
import { loadTrace } from "../../system/input/trace-file.ts";
import { describeTrace } from "./description.ts";
import { assessModel, describeAssessment } from "./model/assess.ts";
import { fitModel } from "./model/fit.ts";
import { formatModel } from "./model/model.ts";

export interface TraceTask {
  readonly file: string;
  /** The size to assume for values of unknown size. */
  readonly valueBytes: number | undefined;
  /** The path at which the model is saved; undefined for no model. */
  readonly modelFile: string | undefined;
}

export interface TraceStatus {
  readonly text: string;
  readonly fraction?: number;
}

export interface TraceOutcome {
  readonly document: TraceDocument;
  readonly modelText?: string;
}

/** Throws UsageError if the file is not a valid trace. */
export async function describeTraceTask(
  { file, valueBytes, modelFile }: TraceTask,
  onStatus: (status: TraceStatus) => void,
): Promise<TraceOutcome> {
  const trace = await loadTrace(file, {
    onProgress: (operations) =>
      onStatus({ text: `reading: ${formatCount(operations)} operations` }),
  });
  const text = `describing ${formatCount(trace.length)} operations`;
  onStatus({ text });
  const document: TraceDocument = {
    schemaVersion: 1,
    file,
    format: trace.format,
    recordedCount: trace.recordedCount,
    controlCount: trace.controlCount,
    leftOut: [...trace.leftOut].map(([name, count]) => ({ name, count })),
    notes: trace.notes.map((note) => note.replace(/^trace: /, "")),
    ...describeTrace(trace, { valueBytes, onProgress: (fraction) => onStatus({ text, fraction }) }),
  };
  if (modelFile === undefined) return { document };
  onStatus({ text: "fitting the model ..." });
  const model = fitModel(trace);
  onStatus({ text: "comparing the model with the trace ..." });
  const assessment = assessModel(trace, model);
  const modelText = formatModel(model);
  const sizeBytes = Buffer.byteLength(modelText);
  const findings = describeAssessment(assessment);
  return {
    document: { ...document, model: { file: modelFile, sizeBytes, assessment, findings } },
    modelText,
  };
}
