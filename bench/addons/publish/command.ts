// `ringbench publish`: adds results to a site, withdraws them, and checks contributions (result
// files submitted for publication). A result's "address" is its permanent id on the site, such as
// 2026-01-31-5f3a9c1e07. A result is "sound" if the checks find no errors in it.

import path from "node:path";
import { Command } from "commander";
import { wallClockMs } from "../../../engines/storage/machine.ts";
import { getResultPagePath } from "../../../reports/addons/publish/frame.ts";
import {
  formatPublishedResult,
  PUBLISHED_TARGET_BYTES,
  serializeResult,
} from "../../../reports/addons/publish/published-text.ts";
import { getResultAddress } from "../../../reports/analysis/address.ts";
import { formatBytes } from "../../../reports/format.ts";
import type {
  CheckedResultFile,
  PublishDocument,
} from "../../../reports/model/commands/publish.ts";
import {
  describeWithheldCode,
  NOWHERE,
  redactForSite,
} from "../../../reports/redaction/redactor.ts";
import { toSingleLine } from "../../../reports/text/layout/plain-text.ts";
import type { CliContext } from "../../cli/context.ts";
import { ProgressDisplay } from "../../cli/terminal/progress-display.ts";
import { listCodePaths } from "../../methods/experiment/public-code.ts";
import { checkFolder, resolveResultFile } from "../../system/folders.ts";
import { describeSurroundings } from "../../system/redaction.ts";
import { Exit, parseExactChoice, parseList, UsageError } from "../../system/usage.ts";
import {
  checkContribution,
  checkNotices,
  findContributionProblems,
  isSameRun,
  readContribution,
} from "./check.ts";
import { type CodeFlags, requireCode, selectCode } from "./code.ts";
import { createInvalidResultError, Site } from "./site.ts";
import { findResultGaps } from "./validate-result.ts";

const EXAMPLE = `
Examples:
  $ ringbench publish results/first --to site --by "Ada Lovelace" --maker-of lsm
  $ ringbench publish --to site
  $ ringbench publish --check site/data/2026-01-31-5f3a9c1e07.json
  $ ringbench publish results/better --to site --corrects 2026-01-31-5f3a9c1e07 --reason "..."

Without results, it rebuilds all pages or, with --check, checks all results on the site.
--check exits with 1 if a result is not sound.`;

interface PublishFlags extends CodeFlags {
  readonly to?: string;
  readonly by?: string;
  /** Comma-separated stores that the publisher develops, declared as a conflict of interest. */
  readonly makerOf?: string;
  readonly corrects?: string;
  readonly withdraw?: string;
  readonly reason?: string;
  readonly check?: true;
  readonly json?: true;
}

export function createPublishCommand(context: CliContext, done: (exit: Exit) => void): Command {
  return new Command("publish")
    .argument("[result...]", "result folders, or their JSON files")
    .option("--to <dir>", "folder of the site, which any static host can serve")
    .option("--by <name>", "who measured the results (default: anonymous)")
    .option("--maker-of <store,...>", "declare which of the measured stores you develop")
    .option("--with-code", "publish the code that the results contain, whatever their origin")
    .option("--without-code", "publish no code, even of results measured with --with-code")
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
      const files = given.map(resolveResultFile);
      checkFlags(flags, files);
      done(flags.check ? checkAll(context, files, flags) : publish(context, files, flags));
    });
}

function checkFlags(flags: PublishFlags, files: readonly string[]): void {
  const { to, by, makerOf, corrects, withdraw, reason = "", check } = flags;
  const isNotice = (corrects ?? withdraw) !== undefined;
  const hasCodeFlag = (flags.withCode ?? flags.withoutCode) === true;
  const mistakes: readonly (readonly [boolean, string])[] = [
    [to === undefined && !check, "publish requires --to DIR, the folder of the site"],
    [to === undefined && files.length === 0, "--check requires results, or a site in --to"],
    [
      check === true && (isNotice || hasCodeFlag || (by ?? makerOf) !== undefined),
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
    [
      flags.withCode === true && flags.withoutCode === true,
      "--with-code and --without-code cannot be combined; choose one",
    ],
    [
      hasCodeFlag && files.length === 0,
      "--with-code and --without-code require a result, and never change a published one",
    ],
  ];
  const mistake = mistakes.find(([applies]) => applies);
  if (mistake !== undefined) throw new UsageError(mistake[1]);
}

/** Throws UsageError if the folder does not contain a site. */
function openExistingSite(dir: string): Site {
  const site = new Site(dir);
  if (!site.isNew) return site;
  throw new UsageError(`--to ${dir} is not a site yet: publish a result there first`);
}

/** Maximum number of problems that are printed per result. */
const PROBLEMS_MAX = 10;

function checkAll(context: CliContext, given: readonly string[], flags: PublishFlags): Exit {
  const site = flags.to === undefined ? undefined : openExistingSite(flags.to);
  // A pull request may also contain correction or withdrawal notices. They are skipped here, since
  // `checkNotices` checks all notices of the site.
  const resultFiles = given.filter((file) => site === undefined || !file.endsWith(".notice.json"));
  const files =
    given.length > 0 ? resultFiles : site!.listAddresses().map((each) => site!.getResultFile(each));
  const results = [...files.map((file) => checkContribution(file, site)), ...checkNotices(site)];
  const lines = results.flatMap(formatCheckResult).map((line) => `${toSingleLine(line)}\n`);
  const document: PublishDocument = { results };
  context.out(flags.json ? `${JSON.stringify(document)}\n` : lines.join(""));
  return results.every(({ isSound }) => isSound) ? Exit.ok : Exit.bad;
}

function formatCheckResult({
  file,
  isSound,
  problems,
  missing,
  whyNotRepeatable,
  codePaths,
}: CheckedResultFile): string[] {
  const more = problems.length - PROBLEMS_MAX;
  const rerunNote = whyNotRepeatable
    ? `CI must not rerun the benchmark: ${whyNotRepeatable}`
    : "CI may rerun the benchmark";
  return [
    `${file}: ${isSound ? `sound; ${rerunNote}` : "not sound"}`,
    ...problems.slice(0, PROBLEMS_MAX).map((text) => `  error: ${text}`),
    ...(more > 0 ? [`  and ${more} more`] : []),
    ...missing.map((text) => `  missing: ${text}`),
    ...(codePaths ? [`  note: the file contains the code of ${codePaths.join(", ")}`] : []),
  ];
}

interface AddedResult {
  readonly address: string;
  /** The contents of its file; absent if the site already has this run. */
  readonly text?: string;
  /** Whether the result came with code, whatever became of it. */
  readonly hasCode: boolean;
}

function publish(context: CliContext, files: readonly string[], flags: PublishFlags): Exit {
  const { to = "", corrects, withdraw } = flags;
  checkFolder("--to", to);
  const supersededName = corrects ?? withdraw;
  const site =
    files.length === 0 || supersededName !== undefined ? openExistingSite(to) : new Site(to);
  // Nothing is written until all results are accepted.
  const added = acceptResults(context, files, site, flags);
  // A failed build must not leave a result or a notice behind.
  if (files.length > 0 || supersededName !== undefined)
    site.validate(added.map(({ address }) => address));
  return site.update(() => writeSite(context, site, added, flags));
}

function writeSite(
  context: CliContext,
  site: Site,
  added: readonly AddedResult[],
  flags: PublishFlags,
): Exit {
  const { to = "", by, corrects, withdraw, reason = "" } = flags;
  const supersededName = corrects ?? withdraw;
  const noticeAddress =
    supersededName === undefined ? undefined : resolveNoticeTarget(site, supersededName, added[0]);
  const author = noticeAddress === undefined ? undefined : site.read(noticeAddress)!.publisher.by;
  if (author !== undefined && author !== by) {
    context.warn(
      `${noticeAddress} was published by ${author}: its page will attribute this notice to ` +
        `${by ?? "an anonymous author"}`,
    );
  }
  for (const { address, text } of added) if (text !== undefined) site.add(address, text);
  if (noticeAddress !== undefined) {
    const correction = corrects === undefined ? {} : { correctedBy: added[0]!.address };
    const at = new Date(wallClockMs()).toISOString();
    site.addNotice(noticeAddress, { at, ...(by && { by }), reason, ...correction });
    warnOfPublishedCode(context, site, noticeAddress);
  }
  const isFullRebuild = added.length === 0 && supersededName === undefined;
  const display = new ProgressDisplay(context, { isQuiet: !isFullRebuild });
  let count: number;
  try {
    count = site.build(isFullRebuild, (done, all) => {
      display.showStatus(`read ${done} of ${all} results`, done / all);
    });
  } finally {
    display.clear();
  }
  for (const address of isFullRebuild
    ? site.listAddresses()
    : added.flatMap((each) => (each.text ? [] : each.address)))
    warnIfUnredacted(context, site, address);
  const pages = [
    ...added,
    ...(noticeAddress === undefined ? [] : [{ address: noticeAddress, hasCode: false }]),
  ].map(({ address, hasCode }) => {
    const page = { address, page: path.join(to, getResultPagePath(address)) };
    if (listSiteCodePaths(site, address).length > 0) return { ...page, code: "published" as const };
    return hasCode ? { ...page, code: "omitted" as const } : page;
  });
  const index = path.join(to, "index.html");
  const lines = pages.map(({ address, page }, i) => {
    const noticeKind = corrects === undefined ? "withdrawn" : "corrected";
    const action = i === added.length ? noticeKind : "published";
    return `${action}: address ${address}, page ${page}`;
  });
  lines.push(`${index} is built from ${count === 1 ? "1 result" : `${count} results`}`);
  const document: PublishDocument = { index, count, results: pages };
  context.out(`${flags.json ? JSON.stringify(document) : lines.join("\n")}\n`);
  return Exit.ok;
}

function listSiteCodePaths(site: Site, address: string): string[] {
  const published = site.read(address);
  return published === undefined ? [] : listCodePaths(published.result);
}

/** A published file never changes, so neither a flag nor a notice takes its code off the site. */
function warnOfPublishedCode({ warn }: CliContext, site: Site, address: string): void {
  const paths = listSiteCodePaths(site, address).join(", ");
  if (paths === "") return;
  warn(
    `the site still shows the code of ${paths}; to remove it, delete ` +
      `${site.getResultFile(address)}, and publish the result again with --without-code`,
  );
}

function warnIfUnredacted({ warn }: CliContext, site: Site, address: string): void {
  const { result } = site.read(address)!;
  if (redactForSite(result, NOWHERE) === result) return;
  warn(
    `${site.getResultFile(address)} has secrets, paths or host names, which its pages omit; to ` +
      "remove them, move the file out of the site, also in Git's history, and publish it again",
  );
}

function warnOfMissingCode({ warn }: CliContext, site: Site, address: string): void {
  if (listSiteCodePaths(site, address).length > 0) return;
  warn(
    `the site lacks the code of this result; to add it, delete ${site.getResultFile(address)}, ` +
      "and publish the result again with --with-code",
  );
}

/**
 * Validates the results to publish. Throws ReportError for a result that is not sound, and
 * UsageError for an unknown store.
 */
function acceptResults(
  context: CliContext,
  files: readonly string[],
  site: Site,
  flags: PublishFlags,
): AddedResult[] {
  const { warn } = context;
  const contributions = files.map(readContribution);
  const listStores = ({ result }: (typeof contributions)[number]) => {
    return result.rows.map(({ engine }) => engine.split(/[ #]/)[0]!);
  };
  const ownStores = flags.makerOf === undefined ? [] : parseList("--maker-of", flags.makerOf);
  for (const store of ownStores)
    parseExactChoice("store", store, [...new Set(contributions.flatMap(listStores))]);
  return contributions.map((contribution) => {
    const { file, result } = contribution;
    const address = getResultAddress(result);
    const first = contributions.find((each) => getResultAddress(each.result) === address)!;
    const problems = findContributionProblems(contribution, site);
    if (!isSameRun(first.result, result))
      problems.push(`it is the same run as ${first.file}, but with different values`);
    if (problems.length > 0) throw createInvalidResultError(file, problems);
    if (result.partial && flags.corrects !== undefined) {
      throw new UsageError(`--corrects requires a complete result, but ${file} was interrupted`);
    }
    if (flags.withCode) requireCode(file, result);
    const hasCode = listCodePaths(result).length > 0;
    if (first !== contribution || site.read(address) !== undefined) {
      warn(`${file} is already published as ${address}: leaving it unchanged`);
      warnOfPublishedCode(context, site, address);
      if (first === contribution && hasCode && !flags.withoutCode)
        warnOfMissingCode(context, site, address);
      return { address, hasCode };
    }
    const publisher = contribution.publisher ?? {
      ...(flags.by?.trim() && { by: flags.by.trim() }),
      makerOf: ownStores.filter((store) => listStores(contribution).includes(store)),
      licence: site.settings.licence,
    };
    for (const gap of findResultGaps(result, publisher))
      warn(`${file} is accepted, but would be more convincing with ${gap}`);
    // The checks above need the result as it was written, because its checksums cover that form.
    const redacted = redactForSite(result, describeSurroundings());
    const { result: selected, message } = selectCode(redacted, site, flags);
    for (const text of [describeWithheldCode(result, redacted), message])
      if (text !== undefined) warn(`${file}: ${text}`);
    // A file from another site is already trimmed, and is copied unless it loses anything.
    const format = contribution.publisher ? serializeResult : formatPublishedResult;
    const isCopy = contribution.publisher !== undefined && selected === result;
    const text = isCopy ? contribution.text : format(selected, publisher);
    const bytes = Buffer.byteLength(text);
    if (bytes > PUBLISHED_TARGET_BYTES) {
      warn(
        `${file} has ${result.rows.length} rows, which take up ${formatBytes(bytes)} on the site`,
      );
    }
    return { address, text, hasCode };
  });
}

/**
 * Extracts a result's address from the name of its page or file. Throws UsageError if that result
 * cannot be corrected or withdrawn.
 */
function resolveNoticeTarget(
  site: Site,
  given: string,
  replacement: AddedResult | undefined,
): string {
  const address = parseExactChoice("result", path.parse(given).name, site.listAddresses());
  const notices = site.readNotices();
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
