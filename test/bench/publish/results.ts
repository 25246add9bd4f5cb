// Generated results for a results site, and a wrapper for publishing and reading such a site in
// tests.

import fs from "node:fs";
import path from "node:path";
import { getResultAddress } from "../../../reports/analysis/address.ts";
import type { Result, Row } from "../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../reports/fixture.ts";
import { cli } from "../cli/run-cli.ts";

export interface Measured {
  /** The day of the month, in January 2026. */
  readonly day: number;
  /** Thousands of operations per second, by engine. */
  readonly rates?: Readonly<Record<string, number>>;
  readonly version?: string;
  readonly cpuModel?: string;
  readonly benchmark?: string;
  readonly over?: Partial<Result>;
}

const ROW = makeRow({ intervals: 2 });

/** Creates a result with three runs per engine, whose rates differ by 1 %. */
export function resultOf(measured: Measured): Result {
  const { day, rates = { lsm: 200, lmdb: 100 }, version = "1.0.0", over } = measured;
  const { cpuModel = "Slow CPU", benchmark = "workloada" } = measured;
  const rows = Object.entries(rates).flatMap(([engine, thousands]) => {
    return [1, 2, 3].map((run): Row => {
      const opsPerSec = thousands * (980.123 + 10 * run);
      const elapsedNs = Math.round((1e9 * ROW.operations) / opsPerSec);
      const figures = { opsPerSec, elapsedNs, succeeded: ROW.operations };
      return { ...ROW, ...figures, engine, engineVersion: version, benchmark, run };
    });
  });
  const startedAt = new Date(Date.UTC(2026, 0, day)).toISOString();
  const result = makeResult(rows, {
    startedAt,
    finishedAt: startedAt,
    config: { durability: "os" },
  });
  const environment = { ...result.environment, cpuModel, warnings: [], gitDirty: false };
  return { ...result, environment, experiment: { engines: { repeat: "3" } }, ...over };
}

/**
 * A site in a subdirectory of the given temp directory, which also holds the result files to
 * publish.
 */
export class TestSite {
  readonly dir: string;
  readonly #room: string;
  #files = 0;

  constructor(room: string) {
    this.#room = room;
    this.dir = path.join(room, "site");
  }

  save(document: unknown): string {
    const file = path.join(this.#room, `result-${++this.#files}.json`);
    fs.writeFileSync(file, JSON.stringify(document));
    return file;
  }

  run(...words: string[]) {
    return cli("publish", "--to", this.dir, ...words);
  }

  /** Publishes a generated result, and returns its address on the site. */
  async add(measured: Measured, ...flags: string[]): Promise<string> {
    const result = resultOf(measured);
    const { exit, err } = await this.run(this.save(result), ...flags);
    if (exit !== 0) throw new Error(err);
    return getResultAddress(result);
  }

  read(name: string): string {
    return fs.readFileSync(path.join(this.dir, name), "utf8");
  }

  /** Returns the text of a page without its markup. */
  text(name: string): string {
    return this.read(name)
      .replaceAll(/<\/?(?:td|th|small|p|li)\b[^>]*>/g, " ")
      .replaceAll(/<[^>]*>/g, "")
      .replaceAll(/\s+/g, " ");
  }

  /** Returns the contents of each file by path, except for the build cache `.built.json`. */
  files(): Record<string, string> {
    const found = fs.readdirSync(this.dir, { recursive: true, withFileTypes: true });
    const files = found.filter((each) => each.isFile() && each.name !== ".built.json");
    const names = files.map((each) =>
      path.relative(this.dir, path.join(each.parentPath, each.name)),
    );
    return Object.fromEntries(names.sort().map((name) => [name, this.read(name)]));
  }
}
