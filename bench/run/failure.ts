// Converts an error to a stable error code, an exit code and a one-line message. The `GATE_` errors
// come from the performance regression gate.

import { HistoryError } from "../../cluster/checking/history.ts";
import { ClusterError, type ClusterErrorCode } from "../../cluster/errors.ts";
import { RingError } from "../../cluster/ring/ring-error.ts";
import type { StrayCallError } from "../../cluster/simulation/world/guard.ts";
import { VersioningError } from "../../cluster/versioning/errors.ts";
import { findErrorPosition } from "../../engines/error-position.ts";
import { EngineError, type EngineErrorCode } from "../../engines/errors.ts";
import { HistogramError } from "../../reports/hdr/errors.ts";
import type { ReportErrorCode } from "../../reports/model/document.ts";
import { WorkloadError, type WorkloadErrorCode } from "../../workloads/errors.ts";
import type { InvalidRowError } from "../measure/result.ts";
import { GateError, type GateErrorCode } from "../methods/gate/gate-error.ts";
import type { LatencyFileError } from "../staleness/latency-file.ts";
import type { StoreErrorCode } from "../system/store-error.ts";
import { Exit, InterruptedBuildError, UsageError } from "../system/usage.ts";

const ENGINE_USAGE_ERRORS: ReadonlySet<EngineErrorCode> = new Set([
  "ENGINE_UNKNOWN",
  "ENGINE_OPTION",
  "ENGINE_UNSUPPORTED",
]);

const CLUSTER_USAGE_ERRORS: ReadonlySet<ClusterErrorCode> = new Set([
  "CLUSTER_SETTINGS",
  "CLUSTER_KEYSPACE",
  "CLUSTER_CONTEXT",
]);

/** These errors occur while a workload runs; the others are caused by user input. */
const WORKLOAD_FAILURES: ReadonlySet<WorkloadErrorCode> = new Set([
  "WORKLOAD_WINDOW_FULL",
  "WORKLOAD_RECORD",
  "WORKLOAD_STEP",
  "WORKLOAD_TIMEOUT",
]);

const GATE_EXITS: Readonly<Record<GateErrorCode, Exit>> = {
  GATE_INCOMPARABLE: Exit.inconclusive,
  GATE_METRIC: Exit.usage,
  GATE_HISTORY_FOREIGN: Exit.usage,
  GATE_HISTORY_FAILED: Exit.failed,
  GATE_VERSION: Exit.usage,
  GATE_RUN: Exit.failed,
};

type LazyModuleError = InvalidRowError | LatencyFileError | StrayCallError;

/**
 * Exit codes for the errors of modules that are slow to load and that most commands do not need.
 * These errors are recognised by code rather than by class, because every command imports this
 * file.
 */
const LAZY_MODULE_EXITS: Readonly<
  Record<ReportErrorCode | StoreErrorCode | LazyModuleError["code"], Exit>
> = {
  MEASUREMENT_INVALID: Exit.failed,
  REPORT_JSON: Exit.failed,
  REPORT_VERSION: Exit.failed,
  REPORT_SCHEMA: Exit.failed,
  REPORT_HISTOGRAM: Exit.failed,
  // A result failed its consistency checks; `bad` is the exit code of a negative verdict.
  REPORT_UNSOUND: Exit.bad,
  REPORT_EXTERNAL: Exit.failed,
  REPORT_PACKAGE: Exit.failed,
  PBS_LATENCY_FILE: Exit.usage,
  // Code under simulation used a real timer, file or socket.
  SIMULATION_STRAY_CALL: Exit.failed,
  STORE_ADDRESS: Exit.usage,
  STORE_LEVEL: Exit.usage,
  STORE_UNSUPPORTED: Exit.usage,
  STORE_PACKAGE: Exit.failed,
  STORE_PROGRAM: Exit.failed,
  STORE_EXITED: Exit.failed,
  STORE_COMMAND: Exit.failed,
  STORE_UNREACHABLE: Exit.failed,
  STORE_PASSWORD: Exit.failed,
  STORE_CERTIFICATE: Exit.failed,
  // The namespace contains keys that ringbench did not write.
  STORE_FOREIGN: Exit.failed,
  STORE_EMPTY: Exit.failed,
  STORE_READ_ONLY: Exit.failed,
  STORE_FULL: Exit.failed,
  // The connection was lost.
  STORE_LOST: Exit.failed,
  STORE_TIMEOUT: Exit.failed,
  STORE_REPLICAS: Exit.failed,
  // A compare-and-set update kept conflicting and was abandoned.
  STORE_OUTRUN: Exit.failed,
  STORE_REFUSED: Exit.failed,
};

export interface Failure {
  readonly exit: Exit;
  /** The stable error code: `USAGE` for invalid input, and `FAILED` if the error has no code. */
  readonly code: string;
  /** The one-line message, without the program's name. */
  readonly line: string;
}

/** A failure reported by another thread. */
export class ForwardedFailure extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.line);
    this.name = "ForwardedFailure";
    this.failure = failure;
  }
}

export function toFailure(error: unknown): Failure {
  if (error instanceof ForwardedFailure) return error.failure;
  if (error instanceof UsageError) return { exit: Exit.usage, code: "USAGE", line: error.message };
  if (error instanceof InterruptedBuildError) {
    return { exit: Exit.interrupted, code: "INTERRUPTED", line: error.message };
  }
  const exit = findExitCode(error);
  if (exit === undefined) {
    const message = error instanceof Error ? error.message : String(error);
    return { exit: Exit.failed, code: "FAILED", line: joinLines(`failed: ${message}`) };
  }
  const coded = error as CodedError;
  const { code } = coded;
  if (error instanceof WorkloadError) return { exit, code, line: joinLines(error.message) };
  return {
    exit,
    code,
    line: error instanceof EngineError ? formatEngineError(error) : formatCodedError(coded),
  };
}

/** Returns undefined for an error that has no stable code. */
function findExitCode(error: unknown): Exit | undefined {
  const usageIf = (isUsage: boolean) => (isUsage ? Exit.usage : Exit.failed);
  if (error instanceof WorkloadError) return usageIf(!WORKLOAD_FAILURES.has(error.code));
  if (error instanceof GateError) return GATE_EXITS[error.code];
  if (error instanceof EngineError) return usageIf(ENGINE_USAGE_ERRORS.has(error.code));
  if (error instanceof HistogramError) return Exit.failed;
  if (error instanceof ClusterError) return usageIf(CLUSTER_USAGE_ERRORS.has(error.code));
  if (error instanceof HistoryError || error instanceof RingError) return Exit.usage;
  if (error instanceof VersioningError) return usageIf(error.code === "VERSION_CONTEXT");
  return isLazyModuleError(error) ? LAZY_MODULE_EXITS[error.code] : undefined;
}

type CodedError = Error & { readonly code: string };

function isLazyModuleError(
  error: unknown,
): error is Error & { readonly code: keyof typeof LAZY_MODULE_EXITS } {
  return error instanceof Error && Object.hasOwn(LAZY_MODULE_EXITS, (error as CodedError).code);
}

function formatCodedError(error: CodedError): string {
  return joinLines(`${error.code}: ${error.message}`);
}

/** Formats the code and message, adding the file and offset unless the message contains them. */
function formatEngineError(error: EngineError): string {
  const file = error.file === undefined || error.message.includes(error.file) ? "" : error.file;
  const offset = error.offset === undefined ? "" : `offset ${error.offset}`;
  const position = error.code === "ENGINE_UNAVAILABLE" && findErrorPosition(error.cause);
  const location = position && `at ${position}`;
  const missingParts = error.message.includes(offset) ? [file] : [file, offset];
  const where = [...missingParts, location].filter(Boolean).join(", ");
  return joinLines(`${error.code}: ${error.message}${where === "" ? "" : ` (${where})`}`);
}

function joinLines(text: string): string {
  return text.replace(/\s*[\r\n]+\s*/g, "; ").trim();
}
