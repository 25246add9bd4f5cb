// `ringbench publish`: adds results to a site, takes them back, and checks contributions.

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

Without results it builds all pages again, or with --check checks all results of the site.
--check exits with 1 if a result is not sound.`;

interface PublishFlags {
  readonly to?: string;
  readonly by?: string;
  readonly makerOf?: string;
  readonly corrects?: string;
  readonly withdraw?: string;
  readonly reason?: string;
  readonly check?: true;
  readonly json?: true;
}

export function publishVerb(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("publish")
    .argument("[result...]", "folders of results, or their JSON files")
    .option("--to <dir>", "the site: a folder that any static host serves")
    .option("--by <name>", "who has measured it (default: anonymous)")
    .option("--maker-of <store,...>", "the stores in it that you make, separated by commas")
    .option("--corrects <address>", "the result that this one replaces; needs --reason")
    .option("--withdraw <address>", "take a result out of the tables; needs --reason")
    .option("--reason <text>", "why, as its page will say")
    .option("--check", "say what is wrong with results, and what they lack; writes nothing")
    .option("--json", "one JSON document on standard output")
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
    [to === undefined && !check, "publish needs --to DIR, the folder of the site"],
    [to === undefined && files.length === 0, "--check needs results, or a site in --to"],
    [
      check === true && (isNotice || (by ?? makerOf) !== undefined),
      "--check takes only --to and --json",
    ],
    [isNotice && reason.trim() === "", "say why with --reason: the page of the result shows it"],
    [!isNotice && reason !== "", "--reason is for --corrects or --withdraw: add one"],
    [corrects !== undefined && files.length !== 1, "--corrects needs one result, the new one"],
    [withdraw !== undefined && files.length > 0, "--withdraw takes no result; --corrects does"],
    [makerOf !== undefined && files.length === 0, "--maker-of needs a result"],
  ];
  const mistake = mistakes.find(([isMade]) => isMade);
  if (mistake !== undefined) throw new UsageError(mistake[1]);
}

/** Throws UsageError for a folder that is no site. */
function existingSite(dir: string): Site {
  const site = new Site(dir);
  if (!site.isNew) return site;
  throw new UsageError(`--to ${dir} is no site yet: publish a result there first`);
}

/** Problems of one result that are printed. */
const PROBLEMS_MAX = 10;

function checkAll(context: CliContext, given: readonly string[], flags: PublishFlags): Exit {
  const site = flags.to === undefined ? undefined : existingSite(flags.to);
  // A pull request may bring notices too, which are checked all together.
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
  const repeat = whyNotRepeatable
    ? `CI must not repeat it: ${whyNotRepeatable}`
    : "CI may repeat it";
  return [
    `${file}: ${isSound ? `sound; ${repeat}` : "not sound"}`,
    ...problems.slice(0, PROBLEMS_MAX).map((text) => `  wrong: ${text}`),
    ...(more > 0 ? [`  and ${more} more`] : []),
    ...missing.map((text) => `  missing: ${text}`),
  ];
}

interface Added {
  readonly address: string;
  /** The text of its file; absent if the site has this run already. */
  readonly text?: string;
}

function publish(context: CliContext, files: readonly string[], flags: PublishFlags): Exit {
  const { to = "", corrects, withdraw } = flags;
  checkFolder("--to", to);
  const taken = corrects ?? withdraw;
  const site = files.length === 0 || taken !== undefined ? existingSite(to) : new Site(to);
  // Nothing is written before everything is accepted.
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
    context.warn(`${noticed} is by ${author}: its page will name ${by ?? "nobody"} for this`);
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

/** Throws ReportError for a result that is not sound, and UsageError for an unknown store. */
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
    if (!isSameRun(first.result, result)) problems.push(`it is ${first.file}, with other figures`);
    if (problems.length > 0) throw unsound(file, problems);
    if (result.partial && flags.corrects !== undefined) {
      throw new UsageError(`--corrects needs a whole result, and ${file} was interrupted`);
    }
    if (first !== contribution || site.read(address) !== undefined) {
      warn(`${file} is published already, as ${address}: it stays as it is`);
      return { address };
    }
    const publisher = contribution.publisher ?? {
      ...(flags.by?.trim() && { by: flags.by.trim() }),
      makerOf: made.filter((store) => storesOf(contribution).includes(store)),
      licence: site.settings.licence,
    };
    for (const gap of gapsOf(result, publisher)) warn(`${file} is accepted, but lacks ${gap}`);
    const text = contribution.publisher ? contribution.text : publishedText(result, publisher);
    const bytes = Buffer.byteLength(text);
    if (bytes > PUBLISHED_BYTES_WANTED) {
      warn(`${file} has ${result.rows.length} rows, which take ${formatBytes(bytes)} in the site`);
    }
    return { address, text };
  });
}

/** The address in a name of a page or file. Throws UsageError if it cannot get a notice. */
function noticeTarget(site: Site, given: string, replacement: Added | undefined): string {
  const address = oneOf("result", path.parse(given).name, site.addresses());
  const notices = site.notices();
  if (notices.has(address)) throw new UsageError(`${address} is corrected or withdrawn already`);
  if (replacement?.address === address || notices.has(replacement?.address ?? "")) {
    throw new UsageError("--corrects needs another run, one that still stands: measure it again");
  }
  return address;
}
