// The models of sequential objects, with the effect of each operation.

import { HistoryError } from "./history.ts";
import {
  describeValue,
  type OperationName,
  type RecordedOperation,
  type RecordedValue,
  type Scalar,
} from "./operation.ts";

export const HISTORY_MODELS = ["register", "cas-register", "kv-append", "mutex", "set"] as const;
export type ModelName = (typeof HISTORY_MODELS)[number];

interface Model {
  readonly operations: readonly OperationName[];
  readonly initial: Scalar;
  /** Whether values are strings that can be appended to; an absent value equals "". */
  readonly isString: boolean;
}

const MODELS: Readonly<Record<ModelName, Model>> = {
  register: { operations: ["read", "write"], initial: null, isString: false },
  "cas-register": { operations: ["read", "write", "cas"], initial: null, isString: false },
  "kv-append": { operations: ["read", "write", "append"], initial: "", isString: true },
  mutex: { operations: ["acquire", "release"], initial: "free", isString: false },
  // A set's state is not a scalar, so sets.ts checks sets without a search.
  set: { operations: ["read", "add"], initial: null, isString: false },
};

/**
 * Returns `given`, or the model's default. Throws RangeError if the model does not allow `given`.
 */
export function resolveInitialValue(name: ModelName, given?: Scalar): Scalar {
  const { initial, isString } = MODELS[name];
  if (given === undefined || given === initial) return initial;
  if (name === "mutex")
    throw new RangeError("a mutex cannot have an initial value; it always starts free");
  if (name === "set")
    throw new RangeError("a set cannot have an initial value; it always starts empty");
  if (!isString || typeof given === "string") return given;
  if (given === null) return "";
  throw new RangeError(
    `the initial value of a ${name} must be a string, got ${describeValue(given)}`,
  );
}

/**
 * Creates the sequential object for the operations of one key. Throws HISTORY_MODEL for an
 * operation that the model does not support, HISTORY_VALUE for a missing value or one of the wrong
 * type, and RangeError for an invalid initial value.
 */
export function createSequentialObject(
  name: ModelName,
  operations: readonly RecordedOperation[],
  givenInitial?: Scalar,
): SequentialObject {
  const model = MODELS[name];
  const initial = resolveInitialValue(name, givenInitial);
  const steps: MachineStep[] = [];
  for (const operation of operations) {
    requireSupportedOperation(name, operation);
    const step = createStep(model, operation);
    // Operations that never happened, and reads without a response, impose no constraints.
    if (operation.outcome === "fail") continue;
    if (operation.outcome === "unknown" && operation.f === "read") continue;
    // The cas itself expected an absent value, so this response imposes no constraint.
    if (operation.outcome === "absent" && (step.from === null || step.from === initial)) continue;
    steps.push(step);
  }
  return new SequentialObject(initial, steps);
}

/** Throws HISTORY_MODEL for an operation that the model does not support. */
export function requireSupportedOperation(name: ModelName, { f, line }: RecordedOperation): void {
  const { operations } = MODELS[name];
  if (operations.includes(f)) return;
  const supporting = HISTORY_MODELS.filter((model) => MODELS[model].operations.includes(f));
  throw new HistoryError(
    "HISTORY_MODEL",
    line,
    `the ${name} model does not support ${f}, only ${operations.join(", ")}; use another ` +
      `--model (${supporting.join(", ")})`,
  );
}

function createStep(model: Model, operation: RecordedOperation): MachineStep {
  const { f, outcome, line } = operation;
  const optional = outcome === "unknown";
  const makeStep = (step: Step, from: Scalar, to: Scalar) => ({
    operation,
    step,
    from,
    to,
    optional,
  });
  switch (f) {
    case "read": {
      if (outcome !== "ok") return makeStep(Step.read, null, null);
      const value = requireScalar(model, operation, operation.result, operation.endLine ?? line);
      return makeStep(Step.read, value, value);
    }
    case "write":
      return makeStep(Step.write, null, requireScalar(model, operation, operation.value, line));
    case "append":
      return makeStep(Step.append, null, requireScalar(model, operation, operation.value, line));
    case "cas": {
      const [from, to] = requirePair(operation);
      const isMismatch = outcome === "mismatch" || outcome === "absent";
      return makeStep(isMismatch ? Step.mismatch : Step.cas, from, to);
    }
    case "acquire":
      return makeStep(Step.cas, "free", "held");
    case "release":
      return makeStep(Step.cas, "held", "free");
    case "add":
      throw new RangeError("sets must be checked by sets.ts");
  }
}

function requireScalar(
  model: Model,
  { f }: RecordedOperation,
  value: RecordedValue,
  line: number,
): Scalar {
  if (value === undefined) {
    throw new HistoryError("HISTORY_VALUE", line, `the value of this ${f} is missing; add it`);
  }
  if (Array.isArray(value)) {
    throw new HistoryError(
      "HISTORY_VALUE",
      line,
      `a ${f} must have a single value, got ${describeValue(value)}; correct it, use ` +
        "--independent if it is [key value], or use --model set if it is a set",
    );
  }
  const scalar = value as Scalar;
  if (!model.isString || typeof scalar === "string") return scalar;
  if (scalar === null && f === "read") return "";
  throw new HistoryError(
    "HISTORY_VALUE",
    line,
    `the value of this ${f} must be a string, got ${describeValue(scalar)}; correct it`,
  );
}

function requirePair({ value, line }: RecordedOperation): readonly [Scalar, Scalar] {
  if (Array.isArray(value)) return value as unknown as readonly [Scalar, Scalar];
  throw new HistoryError(
    "HISTORY_VALUE",
    line,
    "a cas requires a pair [expected written]; " +
      `${value === undefined ? "add it" : `correct ${describeValue(value)}`}`,
  );
}

// The sequential object used by the search: both states and operations are small integers.
//
// A register holds one value. A mutex is a register in which acquire is a cas from free to held,
// and release is the reverse. Values are interned, so a step compares integers; only an append that
// creates a new string costs more.
//
// Operations that must be linearized come first (0 to required - 1), followed by the optional ones,
// whose outcome is unknown. Both groups are in the order of invocations.

/** The effect of an operation on the value. */
const Step = {
  /** Legal when the value is `from`; changes nothing. */
  read: 0,
  /** Sets the value to `to`. */
  write: 1,
  /** Legal when the value is `from`; sets it to `to`. */
  cas: 2,
  /** Legal when the value is not `from`; changes nothing. */
  mismatch: 3,
  /** Appends the string `to`. */
  append: 4,
} as const;
type Step = (typeof Step)[keyof typeof Step];

interface MachineStep {
  readonly operation: RecordedOperation;
  readonly step: Step;
  readonly from: Scalar;
  readonly to: Scalar;
  /** Whether the outcome of the operation is unknown. */
  readonly optional: boolean;
}

/** Limits for appended strings: the number of Map entries, and their total length. */
const STATES_MAX = 2 ** 23;
const STRING_LENGTH_MAX = 2 ** 29;

export class SequentialObject {
  readonly operations: readonly RecordedOperation[];
  readonly required: number;
  readonly initial: number;
  /** For each optional operation, the previous one with the same effect, or -1. */
  readonly previousEquivalent: Int32Array;
  readonly #steps: Uint8Array;
  readonly #from: Int32Array;
  readonly #to: Int32Array;
  readonly #values: Scalar[] = [];
  readonly #ids = new Map<Scalar, number>();
  readonly #appended = new Map<number, number>();
  #textLength = 0;

  constructor(initial: Scalar, given: readonly MachineStep[]) {
    this.initial = this.#intern(initial);
    const required = given.filter(({ optional }) => !optional);
    const steps = [...required, ...findRelevantSteps(given)];
    this.operations = steps.map(({ operation }) => operation);
    this.required = required.length;
    this.#steps = Uint8Array.from(steps, ({ step }) => step);
    this.#from = Int32Array.from(steps, ({ from }) => this.#intern(from));
    this.#to = Int32Array.from(steps, ({ to }) => this.#intern(to));
    this.previousEquivalent = new Int32Array(steps.length).fill(-1);
    this.#findEquivalents();
  }

  /** Returns the next state, or -1 if the operation is illegal in this state. */
  step(operation: number, state: number): number {
    switch (this.#steps[operation]) {
      case Step.read:
        return state === this.#from[operation]! ? state : -1;
      case Step.write:
        return this.#to[operation]!;
      case Step.cas:
        return state === this.#from[operation]! ? this.#to[operation]! : -1;
      case Step.mismatch:
        return state !== this.#from[operation]! ? state : -1;
      default:
        return this.#append(state, this.#to[operation]!);
    }
  }

  /** Whether the operation never changes the state, so that the search need not delay it. */
  isPure(operation: number): boolean {
    const step = this.#steps[operation];
    return step === Step.read || step === Step.mismatch;
  }

  /** Whether the operation sets the value unconditionally. */
  isWrite(operation: number): boolean {
    return this.#steps[operation] === Step.write;
  }

  /** Whether the limit on states has been reached, so that the search must stop. */
  get isFull(): boolean {
    return this.#appended.size >= STATES_MAX || this.#textLength >= STRING_LENGTH_MAX;
  }

  valueOf(state: number): Scalar {
    return this.#values[state]!;
  }

  #append(state: number, suffix: number): number {
    const pair = state * 2 ** 24 + suffix;
    const known = this.#appended.get(pair);
    if (known !== undefined) return known;
    const next = this.#intern(`${this.#values[state] ?? ""}${this.#values[suffix]}`);
    this.#appended.set(pair, next);
    return next;
  }

  #intern(value: Scalar): number {
    let id = this.#ids.get(value);
    if (id !== undefined) return id;
    id = this.#values.length;
    this.#values.push(value);
    this.#ids.set(value, id);
    if (typeof value === "string") this.#textLength += value.length;
    return id;
  }

  #findEquivalents(): void {
    const last = new Map<string, number>();
    for (let i = this.required; i < this.previousEquivalent.length; i++) {
      const effect = `${this.#steps[i]} ${this.#from[i]} ${this.#to[i]}`;
      this.previousEquivalent[i] = last.get(effect) ?? -1;
      last.set(effect, i);
    }
  }
}

/**
 * Returns the optional steps that can affect the verdict. A write of unknown outcome whose value
 * was never observed can be omitted from any linearization, because no operation depends on the
 * value until the next write. This holds only if every operation either ignores the value or
 * expects a specific value.
 */
function findRelevantSteps(given: readonly MachineStep[]): MachineStep[] {
  const optional = given.filter((step) => step.optional);
  const dependsOnAnyValue = given.some(
    ({ step }) => step === Step.mismatch || step === Step.append,
  );
  if (dependsOnAnyValue) return optional;
  const observed = new Set<Scalar>();
  for (const { step, from, optional: isOptional } of given) {
    if (!isOptional && (step === Step.read || step === Step.cas)) observed.add(from);
  }
  const useful = new Set<MachineStep>();
  for (let grew = true; grew;) {
    grew = false;
    for (const step of optional) {
      if (useful.has(step) || !observed.has(step.to)) continue;
      useful.add(step);
      if (step.step === Step.cas) observed.add(step.from);
      grew = true;
    }
  }
  return optional.filter((step) => useful.has(step));
}
