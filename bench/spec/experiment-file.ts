// Reads an experiment file. Errors are reported with line and column before anything runs.

import { z } from "zod";
import type { GivenClaim } from "../methods/claims/judge.ts";
import { ExperimentError, type Path, type Position } from "./experiment-error.ts";
import { explain, type Wrong } from "./explain.ts";
import { fileSchema, SAVED } from "./file.ts";
import { hasEffect, idleSettings } from "./idle.ts";
import { type PartSettings, partSchema } from "./table.ts";
import type { TargetKind } from "./targets.ts";
import { writtenOut } from "./written-out.ts";
import { Source } from "./yaml-source.ts";

type Raw = Readonly<Record<string, unknown>>;

export interface Experiment {
  readonly title: string | undefined;
  readonly seed: number;
  /** Metrics that the regression gate checks in the results; undefined uses the gate's defaults. */
  readonly gate: readonly string[] | undefined;
  /** Claims to evaluate against the results; undefined if the experiment only measures. */
  readonly claims: readonly PlacedClaim[] | undefined;
  /** Parts of the experiment, at least one. */
  readonly parts: readonly ExperimentPart[];
}

/** A claim and its position in the file. */
export interface PlacedClaim {
  readonly given: GivenClaim;
  readonly position: Position;
}

export interface ExperimentPart {
  /** Absent when the file is not divided into parts. */
  readonly name?: string;
  readonly settings: PartSettings;
  /** The settings in file syntax, with every fixed default filled in. */
  readonly written: Raw;
  /** Targets, at least one. */
  readonly targets: readonly TargetKind[];
  readonly place: PartPlace;
}

/**
 * Parses and validates an experiment file.
 *
 * @param store the address of a database to use instead of the target in the file
 * @throws ExperimentError with all errors that can be detected before planning
 */
export function parseExperiment(text: string, store?: string): Experiment {
  const source = new Source(text);
  if (typeof source.data !== "object" || source.data === null || Array.isArray(source.data)) {
    const message = "the file contains no settings; start with `workload: workloada`";
    throw new ExperimentError([{ position: source.positionOf([]), message }]);
  }
  const file = fileSchema.safeParse(source.data, { reportInput: true });
  if (!file.success) {
    throw mistakesAt(source, explain(file.error.issues));
  }
  const {
    $schema: _,
    title: _title,
    seed: _seed,
    gate: _gate,
    claims: _claims,
    parts: named,
    ...common
  } = source.data as Raw;
  const asked = (data: Raw) => (store === undefined ? data : withStore(store, data));
  const parts =
    named === undefined
      ? [parsePart(asked(common), new PartPlace(source, []))]
      : Object.entries(named as Record<string, Raw>).map(([name, own]) => {
          const place = new PartPlace(source, ["parts", name]);
          return { name, ...parsePart(asked({ ...common, ...own }), place) };
        });
  if (parts.length === 0) {
    const position = source.positionOf(["parts"]);
    throw new ExperimentError([
      { position, message: "`parts` is empty; add a part, or remove the setting" },
    ]);
  }
  const { title, seed, gate } = file.data;
  const claims = file.data.claims?.map((given, i) => {
    return { given, position: source.positionOf(["claims", i]) };
  });
  return { title, seed, gate, claims, parts };
}

/**
 * Retargets a part at the database at `address`, keeping its workload, load and faults. Any
 * consistency levels under `store` in the file are preserved.
 */
function withStore(address: string, data: Raw): Raw {
  const kept = Object.entries(data).filter(([name]) => {
    return name !== "target" && hasEffect(name, "store");
  });
  const { start: _, replicas: __, nodes: ___, ...levels } = (data.store ?? {}) as Raw;
  const isSettings = typeof data.store === "object" && !Array.isArray(data.store);
  return { ...Object.fromEntries(kept), store: { ...(isSettings ? levels : {}), address } };
}

/** The schema for editors, printed by `ringbench run --schema`. */
export function experimentJsonSchema(): object {
  const title = "A ringbench experiment";
  return { title, ...z.toJSONSchema(fileSchema.extend(SAVED), { io: "input" }) };
}

/** Placeholder for target `computed`, the only target that does not require a workload. */
const NO_WORKLOAD = { workload: "none" };

function parsePart(data: Raw, place: PartPlace): ExperimentPart {
  const isComputed =
    data.target === undefined
      ? (data.placement ?? data.detection ?? data.staleness) !== undefined
      : [data.target].flat().every((target) => target === "computed");
  const whole = isComputed ? { ...NO_WORKLOAD, ...data } : data;
  const result = partSchema.safeParse(whole, { reportInput: true });
  if (!result.success) throw mistakesAt(place, explain(result.error.issues));
  const settings = result.data;
  const isOfStore = settings.store !== undefined;
  const isOfCluster = idleSettings(data, ["engine"]).length > 0;
  const own = isOfStore ? "store" : isOfCluster ? "process" : "engine";
  const targets = settings.target ?? [isComputed ? "computed" : own];
  // A part that targets an external database or a computation may inherit cluster settings that are
  // meant for other parts, so only its own settings are reported as unused.
  const idle = idleSettings(data, targets).filter(({ path: [group], key }) => {
    return !(isOfStore || isComputed) || place.hasOwn(String(group ?? key));
  });
  const wrong = [...idle, ...missingSettings(targets, settings)];
  if (wrong.length > 0) throw mistakesAt(place, wrong);
  return { settings, written: writtenOut(data, targets), targets, place };
}

/** Reports the targets whose required settings (where to run, or what to compute) are missing. */
function missingSettings(
  targets: readonly TargetKind[],
  { addresses, store, placement, detection, staleness }: PartSettings,
): Wrong[] {
  const wrong: Wrong[] = [];
  if (addresses === undefined && targets.includes("remote")) {
    const message = "target remote requires the cluster's `addresses`, such as [10.0.0.1:7000]";
    wrong.push({ path: ["target"], message });
  }
  if (store === undefined && targets.includes("store")) {
    wrong.push({
      path: ["target"],
      message: "target store requires `store`, such as {start: redis}",
    });
  }
  if ((placement ?? detection ?? staleness) === undefined && targets.includes("computed")) {
    const message = "target computed requires `placement`, `detection` or `staleness`";
    wrong.push({ path: ["target"], message });
  }
  return wrong;
}

export function mistakesAt(
  place: Pick<PartPlace, "positionOf">,
  wrong: readonly Wrong[],
): ExperimentError {
  return new ExperimentError(
    wrong.map(({ path, key, message }) => ({ position: place.positionOf(path, key), message })),
  );
}

/** Finds the file position of a part's settings, whether set in the part or at the top level. */
export class PartPlace {
  readonly #source: Source;
  readonly #root: Path;

  /** @param root path of the part; empty when the file is not divided into parts */
  constructor(source: Source, root: Path) {
    this.#source = source;
    this.#root = root;
  }

  /** Whether the setting is set in the part itself rather than inherited from the top level. */
  hasOwn(setting: string): boolean {
    return this.#source.has([...this.#root, setting]);
  }

  /** Whether the file contains the setting, so that its value is not a default. */
  has(setting: string): boolean {
    return this.hasOwn(setting) || this.#source.has([setting]);
  }

  /** Like `Source.positionOf`, but `path` is relative to the part, and may be inherited. */
  positionOf(path: Path, key?: string): Position {
    const [setting = key] = path;
    const isOwn = setting === undefined || this.#source.has([...this.#root, setting]);
    const isOutside = !isOwn && this.#source.has([setting]);
    return this.#source.positionOf(isOutside ? path : [...this.#root, ...path], key);
  }
}
