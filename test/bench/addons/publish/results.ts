// Generated results for a results site, and a wrapper for publishing and reading such a site in
// tests.

import fs from "node:fs";
import path from "node:path";
import { getResultAddress } from "../../../../reports/analysis/address.ts";
import type { Result, Row } from "../../../../reports/model/result.ts";
import { makeResult, makeRow } from "../../../reports/fixture.ts";
import { cli } from "../../cli/run-cli.ts";

export interface SiteResultOptions {
  /** The day of the month, in January 2026. */
  readonly day: number;
  /** Thousands of operations per second, by engine. */
  readonly rates?: Readonly<Record<string, number>>;
  readonly version?: string;
  readonly cpuModel?: string;
  readonly benchmark?: string;
  /** Fields to override in the generated result. */
  readonly over?: Partial<Result>;
}

const ROW = makeRow({ intervals: 2 });

/** Creates a result with three runs per engine, whose rates differ by 1 %. */
export function createSiteResult(options: SiteResultOptions): Result {
  const { day, rates = { lsm: 200, lmdb: 100 }, version = "1.0.0", over } = options;
  const { cpuModel = "Slow CPU", benchmark = "workloada" } = options;
  const rows = Object.entries(rates).flatMap(([engine, thousands]) => {
    return [1, 2, 3].map((run): Row => {
      const opsPerSec = thousands * (980.123 + 10 * run);
      const elapsedNs = Math.round((1e9 * ROW.operations) / opsPerSec);
      const metrics = { opsPerSec, elapsedNs, succeeded: ROW.operations };
      return { ...ROW, ...metrics, engine, engineVersion: version, benchmark, run };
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
  readonly #tempDir: string;
  #fileCount = 0;

  constructor(tempDir: string) {
    this.#tempDir = tempDir;
    this.dir = path.join(tempDir, "site");
  }

  save(document: unknown): string {
    const file = path.join(this.#tempDir, `result-${++this.#fileCount}.json`);
    fs.writeFileSync(file, JSON.stringify(document));
    return file;
  }

  run(...args: string[]) {
    return cli("publish", "--to", this.dir, ...args);
  }

  /**
   * Publishes a generated result, and returns its address: the id that names its files on the site.
   */
  async add(options: SiteResultOptions, ...flags: string[]): Promise<string> {
    const result = createSiteResult(options);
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
  readFiles(): Record<string, string> {
    const found = fs.readdirSync(this.dir, { recursive: true, withFileTypes: true });
    const files = found.filter((entry) => entry.isFile() && entry.name !== ".built.json");
    const names = files.map((entry) =>
      path.relative(this.dir, path.join(entry.parentPath, entry.name)),
    );
    return Object.fromEntries(names.sort().map((name) => [name, this.read(name)]));
  }
}
