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
  /** Metrics for gates on its results; undefined lets the gate choose. */
  readonly gate: readonly string[] | undefined;
  /** What it shows; absent for an experiment that only measures. */
  readonly claims: readonly PlacedClaim[] | undefined;
  /** Parts of the experiment, at least one. */
  readonly parts: readonly ExperimentPart[];
}

/** A claim, and where it stands in the file. */
export interface PlacedClaim {
  readonly given: GivenClaim;
  readonly position: Position;
}

export interface ExperimentPart {
  /** Absent when the file is not divided into parts. */
  readonly name?: string;
  readonly settings: PartSettings;
  /** The same as a file has it, with the defaults that follow from nothing else. */
  readonly written: Raw;
  /** Targets, at least one. */
  readonly targets: readonly TargetKind[];
  readonly place: PartPlace;
}

/**
 * @param store the address of a store to ask instead of what the file names
 * @throws ExperimentError with all mistakes that can be found without a plan
 */
export function parseExperiment(text: string, store?: string): Experiment {
  const source = new Source(text);
  if (typeof source.data !== "object" || source.data === null || Array.isArray(source.data)) {
    const message = "it has no settings: begin with `workload: workloada`";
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
    throw new ExperimentError([{ position, message: "no parts: name one, or leave it out" }]);
  }
  const { title, seed, gate } = file.data;
  const claims = file.data.claims?.map((given, i) => {
    return { given, position: source.positionOf(["claims", i]) };
  });
  return { title, seed, gate, claims, parts };
}

/** The same workload, load and faults for a store. Levels that the file has for one stay. */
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
  const title = "An experiment of ringbench";
  return { title, ...z.toJSONSchema(fileSchema.extend(SAVED), { io: "input" }) };
}

/** Only what is computed needs no workload. */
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
  // A part with another database, or with none, may inherit settings for the clusters beside it.
  const idle = idleSettings(data, targets).filter(({ path: [group], key }) => {
    return !(isOfStore || isComputed) || place.hasOwn(String(group ?? key));
  });
  const wrong = [...idle, ...missingSettings(targets, settings)];
  if (wrong.length > 0) throw mistakesAt(place, wrong);
  return { settings, written: writtenOut(data, targets), targets, place };
}

/** Finds targets of which the file does not say where they run, or what they compute. */
function missingSettings(
  targets: readonly TargetKind[],
  { addresses, store, placement, detection, staleness }: PartSettings,
): Wrong[] {
  const wrong: Wrong[] = [];
  if (addresses === undefined && targets.includes("remote")) {
    const message = "target remote needs `addresses` of the cluster, as [10.0.0.1:7000]";
    wrong.push({ path: ["target"], message });
  }
  if (store === undefined && targets.includes("store")) {
    wrong.push({ path: ["target"], message: "target store needs `store`, as {start: redis}" });
  }
  if ((placement ?? detection ?? staleness) === undefined && targets.includes("computed")) {
    const message = "target computed needs `placement`, `detection` or `staleness`";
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

/** Locates settings of a part, either in the part itself or outside of all parts. */
export class PartPlace {
  readonly #source: Source;
  readonly #root: Path;

  /** @param root path of the part; empty when the file is not divided into parts */
  constructor(source: Source, root: Path) {
    this.#source = source;
    this.#root = root;
  }

  /** Whether the part itself has it, and not the file for all parts. */
  hasOwn(setting: string): boolean {
    return this.#source.has([...this.#root, setting]);
  }

  /** Whether the file contains the setting, so that its value is not a default. */
  has(setting: string): boolean {
    return this.hasOwn(setting) || this.#source.has([setting]);
  }

  /** Works as `Source.positionOf`. */
  positionOf(path: Path, key?: string): Position {
    const [setting = key] = path;
    const isOwn = setting === undefined || this.#source.has([...this.#root, setting]);
    const isOutside = !isOwn && this.#source.has([setting]);
    return this.#source.positionOf(isOutside ? path : [...this.#root, ...path], key);
  }
}
