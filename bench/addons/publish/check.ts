// `publish --check`: reports the errors in a contributed result, and any missing information.

import { formatPublishedResult } from "../../../reports/addons/publish/published-text.ts";
import { getResultAddress } from "../../../reports/analysis/address.ts";
import type { CheckedResultFile } from "../../../reports/model/commands/publish.ts";
import { hashJsonValue } from "../../../reports/model/digest.ts";
import { parseJson, ReportError } from "../../../reports/model/document.ts";
import { isPublished, type Published } from "../../../reports/model/published.ts";
import type { Result } from "../../../reports/model/result.ts";
import { listSharedPaths, redactForSite } from "../../../reports/redaction/redactor.ts";
import { parsePublished, parseResult } from "../../../reports/stored/read.ts";
import { listCodePaths } from "../../methods/experiment/public-code.ts";
import { readResultInput } from "../../system/input/input-file.ts";
import { describeSurroundings } from "../../system/redaction.ts";
import { omitCode } from "./code.ts";
import { findPublishedFileProblems, type Site } from "./site.ts";
import { findRepeatBlocker, findResultContradictions, findResultGaps } from "./validate-result.ts";

/** A result file, either as written by a benchmark command or in its published form. */
export interface Contribution extends Partial<Published> {
  readonly result: Result;
  readonly file: string;
  readonly text: string;
}

/** Throws ReportError for a file that is damaged, or has an unknown version. */
export function readContribution(file: string): Contribution {
  const text = readResultInput(file);
  if (isPublished(parseJson(text, file))) return { file, text, ...parsePublished(text, file) };
  return { file, text, result: parseResult(text, file) };
}

/**
 * Returns the reasons to reject a contribution. Throws ReportError for a corrupt histogram. A
 * result's "address" is its identifier on the site.
 */
export function findContributionProblems(
  contribution: Contribution,
  site: Site | undefined,
): string[] {
  const { file, result, publisher, isSealed = true } = contribution;
  // `isSealed` is whether the checksum of a published file matches its contents.
  const licence = site?.settings.licence;
  const existing =
    site?.getResultFile(getResultAddress(result)) === file
      ? undefined
      : site?.read(getResultAddress(result));
  return [
    ...findResultContradictions(result),
    ...(publisher === undefined
      ? []
      : findPublishedFileProblems(file, { result, publisher, isSealed })),
    ...(publisher === undefined || licence === undefined || publisher.licence === licence
      ? []
      : [`its data is licensed under ${publisher.licence}, but the site requires ${licence}`]),
    ...(existing === undefined || isSameRun(result, existing.result)
      ? []
      : [`the site already has this run as ${getResultAddress(result)}, with different values`]),
  ];
}

/** Whether two results have the same values in the fields that every site retains. */
export function isSameRun(left: Result, right: Result): boolean {
  // Either may be redacted already, and in another working directory.
  const surroundings = describeSurroundings();
  const second = redactForSite(right, surroundings, listSharedPaths(left));
  const first = redactForSite(left, surroundings, listSharedPaths(second));
  const [ours, theirs] = [first, second].map((result) => {
    // The publisher's details (the stores that it develops, and the licence) are irrelevant here.
    const text = formatPublishedResult(omitCode(result), { makerOf: [], licence: "" });
    const { rows } = parsePublished(text, "a result").result;
    return hashJsonValue(rows.map(({ perOperation: _, stats: __, costs: ___, ...row }) => row));
  });
  return ours === theirs;
}

export function checkContribution(file: string, site: Site | undefined): CheckedResultFile {
  try {
    const contribution = readContribution(file);
    const { result, publisher } = contribution;
    const problems = findContributionProblems(contribution, site);
    const isValid = problems.length === 0;
    const why = findRepeatBlocker(result);
    const codePaths = listCodePaths(result);
    return {
      file,
      isSound: isValid,
      problems,
      missing: isValid ? findResultGaps(result, publisher) : [],
      isRepeatable: isValid && why === undefined,
      ...(why !== undefined && { whyNotRepeatable: why }),
      ...(codePaths.length > 0 && { codePaths }),
    };
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    const problem = error.message.startsWith(file)
      ? error.message.slice(file.length).replace(/^: /, "").replace(/^ /, "it ")
      : error.message;
    return { file, isSound: false, problems: [problem], missing: [], isRepeatable: false };
  }
}

/**
 * Returns a failed check if the site's notices (which mark results as corrected or withdrawn) are
 * invalid, and otherwise an empty array.
 */
export function checkNotices(site: Site | undefined): CheckedResultFile[] {
  try {
    site?.readNotices();
    return [];
  } catch (error) {
    if (!(error instanceof ReportError)) throw error;
    const file = site!.dir;
    const problems = [error.message];
    return [{ file, isSound: false, problems, missing: [], isRepeatable: false }];
  }
}
