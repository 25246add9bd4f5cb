// The directory of a results site. ADDRESS is the identifier of a result.
//
//   site.json                     the site's title, and the licence of its data
//   data/ADDRESS.json             a result (reports/model/published.ts)
//   data/ADDRESS.notice.json      marks that result as corrected or withdrawn
//
// All other files are built from these, and Git ignores them. So contributions never conflict.
//
// Invariants:
//  I1. A file in data/ is written once, and never changed.
//  I2. A build gives the same pages whatever was built before. `.built.json` only saves time: it
//      caches the summary of each result, and a digest of the inputs of each page.
//  I3. Only the holder of the lock writes, since a build removes any page that it did not generate.
//  I4. site.json is written before anything that a build replaces, so that an interrupted first
//      build still leaves a directory that is recognised as a site.

import fs from "node:fs";
import path from "node:path";
import type { z } from "zod";
import { EngineError } from "../../../engines/errors.ts";
import type { FolderLock } from "../../../engines/storage/filesystem.ts";
import { nodeFileSystem } from "../../../engines/storage/machine.ts";
import { saveDerivedFile, saveFile } from "../../../engines/storage/save-file.ts";
import {
  groupByQuestion,
  type ListedResult,
  listSiteResults,
} from "../../../reports/addons/publish/catalogue.ts";
import {
  buildSiteScript,
  buildSiteStyle,
  CHART_SCRIPT_PATH,
  getQuestionPagePath,
  getResultPagePath,
  getSiteDataPath,
} from "../../../reports/addons/publish/frame.ts";
import { renderListPages } from "../../../reports/addons/publish/lists.ts";
import { renderQuestionPage, renderResultPage } from "../../../reports/addons/publish/pages.ts";
import { type Summary, summariseResult } from "../../../reports/addons/publish/summary.ts";
import { getResultAddress } from "../../../reports/analysis/address.ts";
import { METHOD_VERSION } from "../../../reports/analysis/statistics/compare.ts";
import {
  type Notice,
  noticeSchema,
  type SiteSettings,
  settingsSchema,
} from "../../../reports/model/commands/publish.ts";
import { hashJsonValue } from "../../../reports/model/digest.ts";
import { parseJson, ReportError } from "../../../reports/model/document.ts";
import type { Published } from "../../../reports/model/published.ts";
import { buildChartScript } from "../../../reports/page/page.ts";
import { NOWHERE, redactForSite } from "../../../reports/redaction/redactor.ts";
import { parsePublished } from "../../../reports/stored/read.ts";
import { CHANGE_POINT_DEFAULTS, findChangePoints } from "../../measure/steadiness/change-points.ts";
import { makeFolders } from "../../system/data-dir.ts";
import { readInput } from "../../system/input/input-file.ts";
import { getRingbenchVersion } from "../../system/package-info.ts";
import { UsageError } from "../../system/usage.ts";
import { updateClaims } from "../claims/reevaluate.ts";
import { findAgreement } from "../claims/repeated.ts";
import { findResultContradictions } from "./validate-result.ts";

const SETTINGS = "site.json";
const BUILD_CACHE = ".built.json";
/** The page of a result or a question is named by a hash. Any other page is the user's. */
const GENERATED_PAGE = /[/-][0-9a-f]{10,12}\.html$/;
const LOCK_DIR = ".lock";
/** Increment this when pages or summaries change, so that no site keeps those of the old layout. */
const LAYOUT_VERSION = 4;
const NOTICE = ".notice.json";
const NEW_SITE: SiteSettings = { title: "Results of key-value stores", licence: "CC-BY-4.0" };
const GENERATED_NAMES = [
  ...[BUILD_CACHE, "index.html", "answers.html", "results.html", "rules.html", "all.csv"],
  // The folder "r" holds a page per result, and "q" a page per workload and machine type.
  ...["site.css", "site.js", "r", "q"],
];

interface BuildCache {
  /** A digest of the versions of ringbench, the method and the layout, and of the settings. */
  readonly by: string;
  readonly results: Record<string, { readonly stamp: string; readonly summary: Summary }>;
  /** A digest of each page's inputs, by page path. */
  readonly pages: Record<string, string>;
}

/**
 * Returns the reasons to reject a published file, other than inconsistencies in the result itself.
 */
export function findPublishedFileProblems(file: string, { result, isSealed }: Published): string[] {
  const address = getResultAddress(result);
  const isInSite = path.basename(path.dirname(path.resolve(file))) === "data";
  return [
    ...(isSealed ? [] : ["checksum mismatch: the file was modified after `publish` wrote it"]),
    ...(!isInSite || path.basename(file) === `${address}.json`
      ? []
      : [`the file must be named after the result's ID: ${address}.json`]),
  ];
}

export function createInvalidResultError(file: string, problems: readonly string[]): ReportError {
  const more = problems.length > 1 ? ` (and ${problems.length - 1} more: see publish --check)` : "";
  return new ReportError("REPORT_UNSOUND", `${file}: ${problems[0]}${more}`);
}

export class Site {
  readonly dir: string;
  readonly settings: SiteSettings;
  readonly isNew: boolean;

  /**
   * Does not write anything. Throws UsageError if `dir` is not a site and a build would overwrite
   * files in it.
   */
  constructor(dir: string) {
    this.dir = dir;
    // Look for generated files first, and site.json second. A site that another process is creating
    // is then never mistaken for unrelated files (I4).
    const conflicting = GENERATED_NAMES.find((name) => this.#hasContent(name));
    this.isNew = !this.#has(SETTINGS);
    if (this.isNew && conflicting !== undefined) {
      throw new UsageError(
        `--to ${dir} contains ${conflicting} but no ${SETTINGS}: specify ` +
          "an existing site or a new folder",
      );
    }
    this.settings = this.isNew ? NEW_SITE : this.#parse(SETTINGS, settingsSchema);
  }

  /** Returns the addresses of all results on the site. */
  listAddresses(): string[] {
    const results = this.#listDataFiles().filter((name) => !name.endsWith(NOTICE));
    return results.map((name) => path.basename(name, ".json"));
  }

  getResultFile(address: string): string {
    return path.join(this.dir, getSiteDataPath(address));
  }

  /**
   * Returns undefined if the site has no such result. Throws ReportError if the result is corrupt.
   */
  read(address: string): Published | undefined {
    const file = this.getResultFile(address);
    return fs.existsSync(file) ? parsePublished(readInput(file), file) : undefined;
  }

  /**
   * Returns the notices by address. Throws ReportError if a notice is corrupt or refers to a
   * missing result.
   *
   * @param incoming the addresses of results that are about to be added
   */
  readNotices(incoming: readonly string[] = []): Map<string, Notice> {
    const names = this.#listDataFiles().filter((name) => name.endsWith(NOTICE));
    const known = new Set([...this.listAddresses(), ...incoming]);
    return new Map(
      names.map((name) => {
        const address = path.basename(name, NOTICE);
        const file = `data/${name}`;
        const notice = this.#parse(file, noticeSchema);
        const missing = [address, notice.correctedBy ?? address].find((each) => !known.has(each));
        if (missing === undefined) return [address, notice];
        throw createInvalidResultError(path.join(this.dir, file), [
          `the site has no published result ${missing}`,
        ]);
      }),
    );
  }

  /**
   * Throws ReportError if a file in data/ would make a build fail. Does not write anything.
   *
   * @param incoming the addresses of results that are about to be added
   */
  validate(incoming: readonly string[]): void {
    const cache = this.#readBuilt();
    const built = cache?.by === this.#computeBuildKey() ? cache.results : {};
    for (const address of this.listAddresses()) {
      const isBuilt = built[address]?.stamp.startsWith(`${this.#stampFile(address)} `);
      if (!isBuilt) this.#readValidated(address);
    }
    this.readNotices(incoming);
  }

  /**
   * Creates the site if it is new, and runs `write` as its only writer (I3). Throws EngineError
   * ENGINE_LOCKED if another process is writing to it.
   */
  update<T>(write: () => T): T {
    this.#create();
    const lock = this.#lock();
    try {
      return write();
    } finally {
      lock.release();
    }
  }

  #lock(): FolderLock {
    // The lock directory has its own .gitignore, because that of an older site does not list it.
    makeFolders(path.join(this.dir, LOCK_DIR));
    this.#write(`${LOCK_DIR}/.gitignore`, "*\n");
    try {
      return nodeFileSystem.lockSync(path.join(this.dir, LOCK_DIR));
    } catch (cause) {
      if (!(cause instanceof EngineError) || cause.code !== "ENGINE_LOCKED") throw cause;
      const what = `another process is publishing to ${this.dir}, so nothing was published`;
      throw new EngineError(
        cause.code,
        `${what}; run the command again when that process has finished`,
      );
    }
  }

  /**
   * Must be called within `update`, like `addNotice` and `build`. Never overwrites an existing
   * result (I1).
   */
  add(address: string, text: string): void {
    if (!this.#has(getSiteDataPath(address))) saveFile(this.getResultFile(address), text);
  }

  addNotice(address: string, notice: Notice): void {
    const file = path.join(this.dir, "data", `${address}${NOTICE}`);
    saveFile(file, `${JSON.stringify(notice, null, 2)}\n`);
  }

  /**
   * Writes the pages that have changed, and returns the number of results. If a result is invalid,
   * throws ReportError before writing any page.
   *
   * @param isFullRebuild ignores the build cache, and reads every result again
   */
  build(isFullRebuild: boolean, onProgress: (done: number, all: number) => void): number {
    const by = this.#computeBuildKey();
    const found = isFullRebuild ? undefined : this.#readBuilt();
    const before = found?.by === by ? found : undefined;
    const built: BuildCache = { by, results: {}, pages: {} };
    const fresh = new Map<string, Published>();
    const addresses = this.listAddresses();
    for (const [i, address] of addresses.entries()) {
      const fileStamp = this.#stampFile(address);
      // A repeat (a result that reproduces another) may be published before its original, so the
      // stamp records whether the original is on the site.
      const makeStamp = ({ repeats }: Summary) => {
        return `${fileStamp} ${addresses.includes(repeats?.address ?? "")}`;
      };
      const known = before?.results[address];
      const isCurrent = known !== undefined && known.stamp === makeStamp(known.summary);
      if (!isCurrent) fresh.set(address, this.#readForPages(address, addresses));
      const summary = isCurrent ? known.summary : summariseResult(fresh.get(address)!);
      built.results[address] = { stamp: makeStamp(summary), summary };
      onProgress(i + 1, addresses.length);
    }
    const summaries = Object.values(built.results).map(({ summary }) => summary);
    const all = listSiteResults(summaries, this.readNotices());
    const write = (name: string, from: string, make: () => string): void => {
      built.pages[name] = from;
      if (before?.pages[name] !== from || !this.#has(name)) this.#write(name, make());
    };
    const pageKeys = new Map(all.map((each) => [each, computePageKey(each, built)]));
    for (const listed of all) {
      write(getResultPagePath(listed.address), pageKeys.get(listed)!, () => {
        const { result } =
          fresh.get(listed.address) ?? this.#readForPages(listed.address, addresses);
        return renderResultPage(this.settings, listed, result);
      });
    }
    // A "question" is one workload on one kind of machine. Its page compares the results that share
    // both.
    const questions = groupByQuestion(all);
    for (const [question, entries] of questions) {
      write(
        getQuestionPagePath(question),
        hashJsonValue(entries.map(({ listed }) => pageKeys.get(listed))),
        () => {
          return renderQuestionPage(this.settings, entries, findChanges);
        },
      );
    }
    const shared = {
      "site.css": buildSiteStyle(),
      "site.js": buildSiteScript(),
      [CHART_SCRIPT_PATH]: buildChartScript(),
    };
    const lists = { ...renderListPages(this.settings, all, questions), ...shared };
    for (const [name, text] of Object.entries(lists)) this.#write(name, text);
    this.#removeStalePages(built);
    this.#write(BUILD_CACHE, JSON.stringify(built));
    return all.length;
  }

  #computeBuildKey(): string {
    return hashJsonValue([getRingbenchVersion(), METHOD_VERSION, LAYOUT_VERSION, this.settings]);
  }

  #stampFile(address: string): string {
    const { size, mtimeMs, ctimeMs } = fs.statSync(this.getResultFile(address));
    return `${size} ${mtimeMs} ${ctimeMs}`;
  }

  #readValidated(address: string): Published {
    const file = this.getResultFile(address);
    const published = this.read(address)!;
    const problems = [
      ...findResultContradictions(published.result),
      ...findPublishedFileProblems(file, published),
    ];
    if (problems.length > 0) throw createInvalidResultError(file, problems);
    return { ...published, result: updateClaims(published.result) };
  }

  /**
   * Reads a result for rendering. Older reproductions compared each store only with the slowest
   * store, so their pairwise comparison with the original is computed here.
   */
  #readForPages(address: string, addresses: readonly string[]): Published {
    const published = this.#readValidated(address);
    let { result } = published;
    const original = addresses.find((each) => each === result.repeats);
    if (original !== undefined && result.agreement === undefined)
      result = { ...result, agreement: findAgreement(this.read(original)!.result, result.rows) };
    // The file of an earlier release never changes (I1), but its pages can do without its secrets.
    return { ...published, result: redactForSite(result, NOWHERE) };
  }

  /**
   * Removes the pages of results that no longer exist, for example after switching Git branches.
   */
  #removeStalePages({ pages }: BuildCache): void {
    for (const folder of ["r", "q"]) {
      const names = fs.readdirSync(path.join(this.dir, folder)).map((name) => `${folder}/${name}`);
      const others = names.filter((name) => GENERATED_PAGE.test(name) && !(name in pages));
      for (const name of others) fs.rmSync(path.join(this.dir, name));
    }
  }

  #create(): void {
    if (!this.#has(SETTINGS)) this.#writeSettings();
    for (const folder of ["data", "r", "q"]) makeFolders(path.join(this.dir, folder));
  }

  #writeSettings(): void {
    makeFolders(this.dir);
    const ignore = path.join(this.dir, ".gitignore");
    const existingRules = this.#has(".gitignore") ? `${readInput(ignore).trimEnd()}\n` : "";
    const newRules = GENERATED_NAMES.map((name) => `/${name}\n`).join("");
    const comment = "# `ringbench publish --to .` builds these.\n";
    if (!existingRules.includes(comment)) saveFile(ignore, `${existingRules}${comment}${newRules}`);
    saveFile(path.join(this.dir, SETTINGS), `${JSON.stringify(this.settings, null, 2)}\n`);
  }

  #readBuilt(): BuildCache | undefined {
    try {
      return JSON.parse(fs.readFileSync(path.join(this.dir, BUILD_CACHE), "utf8"));
    } catch {
      return undefined;
    }
  }

  #parse<T>(name: string, schema: z.ZodType<T>): T {
    const file = path.join(this.dir, name);
    const { data, error } = schema.safeParse(parseJson(readInput(file), file));
    if (error === undefined) return data;
    const { path: field, message } = error.issues[0]!;
    throw new ReportError(
      "REPORT_SCHEMA",
      `${file}: ${field.join(".")}: ${message}`,
      field.join("."),
    );
  }

  #listDataFiles(): string[] {
    const names = this.#has("data") ? fs.readdirSync(path.join(this.dir, "data")) : [];
    return names.filter((name) => name.endsWith(".json")).sort();
  }

  #has(name: string): boolean {
    return fs.existsSync(path.join(this.dir, name));
  }

  /**
   * An empty directory does not count: it holds no data, and an earlier release may have left it
   * behind after Ctrl-C.
   */
  #hasContent(name: string): boolean {
    const file = path.join(this.dir, name);
    return (
      this.#has(name) && !(fs.statSync(file).isDirectory() && fs.readdirSync(file).length === 0)
    );
  }

  #write(name: string, text: string): void {
    saveDerivedFile(path.join(this.dir, name), text);
  }
}

/**
 * Returns a cache key for everything that the pages show about a result: its file, its notice, the
 * results that reproduce it (`repeatedBy`), and the result from which it copied rows, if any
 * (`copies`).
 */
function computePageKey(
  { address, notice, repeatedBy, copies }: ListedResult,
  { results }: BuildCache,
): string {
  return `${results[address]!.stamp} ${JSON.stringify([notice, repeatedBy, copies])}`;
}

function findChanges(values: readonly number[]) {
  return findChangePoints(values, CHANGE_POINT_DEFAULTS);
}
