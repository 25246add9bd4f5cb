// Results of an engine and its variants, whose true effects are known.

import type { Result, Row } from "../../reports/model/result.ts";
import type { Store } from "../../reports/model/row/store.ts";
import { Random } from "../../workloads/random.ts";
import { drawNormal } from "./analysis/samples.ts";
import { makeResult, makeRow } from "./fixture.ts";

type Factors = Partial<Record<"rate" | "p99" | "disk" | "memory", number>>;

export interface KnownVariant {
  readonly store: Store;
  /** The true values relative to those of a plain engine, by benchmark. The default is 1. */
  readonly factors?: Readonly<Record<string, Factors>>;
  readonly over?: Partial<Row>;
}

interface Design {
  readonly benchmarks?: readonly string[];
  readonly runs?: number;
  /** The standard deviation of the logarithm of every value. */
  readonly noise?: number;
  readonly seed?: number;
}

const WRITING = makeRow({ operations: ["INSERT"], intervals: 2 });
const READING = makeRow({ operations: ["READ"], intervals: 2 });

/** Benchmarks whose names begin with `fill` write, and all others only read. */
export function makeVariantResult(variants: readonly KnownVariant[], design: Design = {}): Result {
  const { benchmarks = ["fillrandom", "readmissing"], runs = 4, noise = 0.002, seed = 1 } = design;
  const random = new Random(seed);
  const rows = variants.flatMap(({ store, factors = {}, over }) => {
    const assignments = Object.entries(store.settings ?? {}).map((pair) => pair.join("="));
    const name = store.label ?? [store.engine, store.version ?? []].flat().join("@");
    const engine = [name, ...assignments].join(" ");
    return benchmarks.flatMap((benchmark) => {
      const template = benchmark.startsWith("fill") ? WRITING : READING;
      const draw = (kind: keyof Factors, plain: number) => {
        return plain * (factors[benchmark]?.[kind] ?? 1) * Math.exp(noise * drawNormal(random));
      };
      return Array.from({ length: runs }, (_, index): Row => {
        const opsPerSec = draw("rate", 100_000);
        return {
          ...template,
          ...{ engine, store, benchmark, run: index + 1, opsPerSec },
          elapsedNs: (template.operations / opsPerSec) * 1e9,
          latencyNs: { ...template.latencyNs!, p99: draw("p99", 50_000) },
          stats: { diskBytes: draw("disk", 1e8) },
          costs: { ...template.costs!, engineMemoryBytes: draw("memory", 1e8) },
          ...over,
        };
      });
    });
  });
  return makeResult(rows);
}
