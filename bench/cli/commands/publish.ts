// `ringbench publish`: adds results to a site, withdraws them, and checks contributions.

import path from "node:path";
import { Command } from "commander";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { addressOf } from "../../../reports/analysis/address.ts";
import { PUBLISHED_BYTES_WANTED, publishedText } from "../../../reports/files/published-text.ts";
import type { Checked, PublishDocument } from "../../../reports/model/publish.ts";
import { resultPath } from "../../../reports/site/frame.ts";
import { formatBytes } from "../../../reports/text/format.ts";
import { oneLine } from "../../../reports/text/plain-text.ts";
import {
  check,
  checkNotices,
  isSameRun,
  problemsOf,
  readContribution,
} from "../../publish/check.ts";
import { Site, unsound } from "../../publish/site.ts";
import { gapsOf } from "../../publish/soundness.ts";
import { checkFolder, resultFile } from "../../system/folders.ts";
import { Exit, oneOf, parseList, UsageError } from "../../system/usage.ts";
import type { CliContext } from "../context.ts";
import { ProgressDisplay } from "../terminal/progress-display.ts";

const EXAMPLE = `
Examples:
  $ ringbench publish results/first --to site --by "Ada Lovelace" --maker-of lsm
  $ ringbench publish --to site
  $ ringbench publish --check site/data/2026-01-31-5f3a9c1e07.json
  $ ringbench publish results/better --to site --corrects 2026-01-31-5f3a9c1e07 --reason "..."

Without results, it rebuilds all pages or, with --check, checks all results on the site.
--check exits with 1 if a result is not sound.`;

interface PublishFlags {
  readonly to?: string;
  readonly by?: string;
  /** Comma-separated stores that the publisher develops, as a conflict of interest. */
  readonly makerOf?: string;
  readonly corrects?: string;
  readonly withdraw?: string;
  readonly reason?: string;
  readonly check?: true;
  readonly json?: true;
}

export function publishVerb(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("publish")
    .argument("[result...]", "result folders, or their JSON files")
    .option("--to <dir>", "folder of the site, which any static host can serve")
    .option("--by <name>", "who measured the results (default: anonymous)")
    .option("--maker-of <store,...>", "declare which of the measured stores you develop")
    .option(
      "--corrects <address>",
      "the published result that this one replaces; requires --reason",
    )
    .option("--withdraw <address>", "remove a published result from the tables; requires --reason")
    .option("--reason <text>", "the reason, shown on the result's page")
    .option("--check", "report errors and missing information in results, and write nothing")
    .option("--json", "print the result as one JSON document")
    .addHelpText("after", EXAMPLE)
    .action((given: string[], flags: PublishFlags) => {
      const files = given.map(resultFile);
      checkFlags(flags, files);
      done(flags.check ? checkAll(context, files, flags) : publish(context, files, flags));
    });
}

function checkFlags(flags: PublishFlags, files: readonly string[]): void {
  const { to, by, makerOf, corrects, withdraw, reason = "", check } = flags;
  const isNotice = (corrects ?? withdraw) !== undefined;
  const mistakes: readonly (readonly [boolean, string])[] = [
    [to === undefined && !check, "publish requires --to DIR, the folder of the site"],
    [to === undefined && files.length === 0, "--check requires results, or a site in --to"],
    [
      check === true && (isNotice || (by ?? makerOf) !== undefined),
      "--check can only be combined with --to and --json",
    ],
    [
      isNotice && reason.trim() === "",
      "--corrects and --withdraw require --reason, which is shown on the result's page",
    ],
    [!isNotice && reason !== "", "--reason requires --corrects or --withdraw"],
    [
      corrects !== undefined && files.length !== 1,
      "--corrects requires exactly one result, the replacement",
    ],
    [
      withdraw !== undefined && files.length > 0,
      "--withdraw does not accept a result; use --corrects to replace one",
    ],
    [makerOf !== undefined && files.length === 0, "--maker-of requires a result"],
  ];
  const mistake = mistakes.find(([isMade]) => isMade);
  if (mistake !== undefined) throw new UsageError(mistake[1]);
}

/** Throws UsageError if the folder does not contain a site. */
function existingSite(dir: string): Site {
  const site = new Site(dir);
  if (!site.isNew) return site;
  throw new UsageError(`--to ${dir} is not a site yet: publish a result there first`);
}

/** Maximum number of problems that are printed per result. */
const PROBLEMS_MAX = 10;

function checkAll(context: CliContext, given: readonly string[], flags: PublishFlags): Exit {
  const site = flags.to === undefined ? undefined : existingSite(flags.to);
  // A pull request may also contain correction or withdrawal notices, which `checkNotices` checks
  // together.
  const named = given.filter((file) => site === undefined || !file.endsWith(".notice.json"));
  const files = given.length > 0 ? named : site!.addresses().map((each) => site!.fileOf(each));
  const results = [...files.map((file) => check(file, site)), ...checkNotices(site)];
  const lines = results.flatMap(checkedLines).map((line) => `${oneLine(line)}\n`);
  const document: PublishDocument = { results };
  context.out(flags.json ? `${JSON.stringify(document)}\n` : lines.join(""));
  return results.every(({ isSound }) => isSound) ? Exit.ok : Exit.bad;
}

function checkedLines({ file, isSound, problems, missing, whyNotRepeatable }: Checked): string[] {
  const more = problems.length - PROBLEMS_MAX;
  const repeat = whyNotRepeatable ? `CI must not rerun it: ${whyNotRepeatable}` : "CI may rerun it";
  return [
    `${file}: ${isSound ? `sound; ${repeat}` : "not sound"}`,
    ...problems.slice(0, PROBLEMS_MAX).map((text) => `  error: ${text}`),
    ...(more > 0 ? [`  and ${more} more`] : []),
    ...missing.map((text) => `  missing: ${text}`),
  ];
}

interface Added {
  readonly address: string;
  /** The contents of its file; absent if the site already has this run. */
  readonly text?: string;
}

function publish(context: CliContext, files: readonly string[], flags: PublishFlags): Exit {
  const { to = "", corrects, withdraw } = flags;
  checkFolder("--to", to);
  const taken = corrects ?? withdraw;
  const site = files.length === 0 || taken !== undefined ? existingSite(to) : new Site(to);
  // Nothing is written until all results are accepted.
  const added = accept(context, files, site, flags);
  return site.update(() => writeSite(context, site, added, flags));
}

function writeSite(
  context: CliContext,
  site: Site,
  added: readonly Added[],
  flags: PublishFlags,
): Exit {
  const { to = "", by, corrects, withdraw, reason = "" } = flags;
  const taken = corrects ?? withdraw;
  const noticed = taken === undefined ? undefined : noticeTarget(site, taken, added[0]);
  const author = noticed === undefined ? undefined : site.read(noticed)!.publisher.by;
  if (author !== undefined && author !== by) {
    context.warn(
      `${noticed} was published by ${author}: its page will attribute this notice to ` +
        `${by ?? "an anonymous author"}`,
    );
  }
  for (const { address, text } of added) if (text !== undefined) site.add(address, text);
  if (noticed !== undefined) {
    const correction = corrects === undefined ? {} : { correctedBy: added[0]!.address };
    const at = new Date(wallClockMs()).toISOString();
    site.addNotice(noticed, { at, ...(by && { by }), reason, ...correction });
  }
  const isWhole = added.length === 0 && taken === undefined;
  const display = new ProgressDisplay(context, { isQuiet: !isWhole });
  let count: number;
  try {
    count = site.build(isWhole, (done, all) => {
      display.showStatus(`read ${done} of ${all} results`, done / all);
    });
  } finally {
    display.clear();
  }
  const pages = [...added, ...(noticed === undefined ? [] : [{ address: noticed }])].map(
    ({ address }) => ({ address, page: path.join(to, resultPath(address)) }),
  );
  const index = path.join(to, "index.html");
  const lines = pages.map(({ address, page }, i) => {
    const ofNotice = corrects === undefined ? "withdrawn" : "corrected";
    const what = i === added.length ? ofNotice : "published";
    return `${what}: address ${address}, page ${page}`;
  });
  lines.push(`${index} is built from ${count === 1 ? "1 result" : `${count} results`}`);
  const document: PublishDocument = { index, count, results: pages };
  context.out(`${flags.json ? JSON.stringify(document) : lines.join("\n")}\n`);
  return Exit.ok;
}

/**
 * Validates the results to publish. Throws ReportError for a result that is not sound, and
 * UsageError for an unknown store.
 */
function accept(
  { warn }: CliContext,
  files: readonly string[],
  site: Site,
  flags: PublishFlags,
): Added[] {
  const contributions = files.map(readContribution);
  const storesOf = ({ result }: (typeof contributions)[number]) => {
    return result.rows.map(({ engine }) => engine.split(/[ #]/)[0]!);
  };
  const made = flags.makerOf === undefined ? [] : parseList("--maker-of", flags.makerOf);
  for (const store of made) oneOf("store", store, [...new Set(contributions.flatMap(storesOf))]);
  return contributions.map((contribution) => {
    const { file, result } = contribution;
    const address = addressOf(result);
    const first = contributions.find((each) => addressOf(each.result) === address)!;
    const problems = problemsOf(contribution, site);
    if (!isSameRun(first.result, result))
      problems.push(`it is the same run as ${first.file}, but with different values`);
    if (problems.length > 0) throw unsound(file, problems);
    if (result.partial && flags.corrects !== undefined) {
      throw new UsageError(`--corrects requires a complete result, but ${file} was interrupted`);
    }
    if (first !== contribution || site.read(address) !== undefined) {
      warn(`${file} is already published as ${address}: leaving it unchanged`);
      return { address };
    }
    const publisher = contribution.publisher ?? {
      ...(flags.by?.trim() && { by: flags.by.trim() }),
      makerOf: made.filter((store) => storesOf(contribution).includes(store)),
      licence: site.settings.licence,
    };
    for (const gap of gapsOf(result, publisher)) warn(`${file} is accepted, but is missing ${gap}`);
    const text = contribution.publisher ? contribution.text : publishedText(result, publisher);
    const bytes = Buffer.byteLength(text);
    if (bytes > PUBLISHED_BYTES_WANTED) {
      warn(
        `${file} has ${result.rows.length} rows, which take up ${formatBytes(bytes)} on the site`,
      );
    }
    return { address, text };
  });
}

/**
 * Extracts a result's address from the name of its page or file. Throws UsageError if that result
 * cannot be corrected or withdrawn.
 */
function noticeTarget(site: Site, given: string, replacement: Added | undefined): string {
  const address = oneOf("result", path.parse(given).name, site.addresses());
  const notices = site.notices();
  if (notices.has(address))
    throw new UsageError(`${address} has already been corrected or withdrawn`);
  if (replacement?.address === address || notices.has(replacement?.address ?? "")) {
    throw new UsageError(
      "--corrects requires a different run that is not itself " +
        "corrected or withdrawn: measure again",
    );
  }
  return address;
}
