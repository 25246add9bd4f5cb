// Decides whether a site gets the user's source code. Earlier releases promised that `publish`
// removes it, so it is kept only if its author is known to have expected that.
//
// A result can hold code in three places:
//  1. `modules` has the files of engines, policies and workloads, with their imports. The adapter
//     of a store is never embedded.
//  2. An error message may quote the line of a failed assertion.
//  3. `explanations` has profiles, which no site stores (reports/addons/publish/published-text.ts).
//
// The pages, tables and downloads of a site are all built from the stored result.

import type { Result } from "../../../reports/model/result.ts";
import {
  isCodePublic,
  listCodePaths,
  listEmbeddedModules,
} from "../../methods/experiment/public-code.ts";
import { BINARY } from "../../plan/user-modules.ts";
import { UsageError } from "../../system/usage.ts";
import { isRestoredModule } from "../claims/rerun/restore-code.ts";
import type { Site } from "./site.ts";

export interface CodeFlags {
  readonly withCode?: true;
  readonly withoutCode?: true;
}

/** Throws UsageError if the result names source files, but contains none of them. */
export function requireCode(file: string, result: Result): void {
  const sources = (result.modules ?? []).filter(({ path }) => !BINARY.test(path));
  if (sources.length === 0 || listCodePaths(result).length > 0) return;
  throw new UsageError(
    `${file} does not contain the code of ${sources.map(({ path }) => path).join(", ")}, so ` +
      "nothing was published; measure with --with-code, or publish without that flag",
  );
}

/** Returns the result as the site may have it, and a message that says what became of its code. */
export function selectCode(
  result: Result,
  site: Site,
  { withCode, withoutCode }: CodeFlags,
): { readonly result: Result; readonly message?: string } {
  const paths = listCodePaths(result).join(", ");
  if (paths === "") {
    if (withCode) return { result, message: "it contains no code files to show" };
    const omitted = omitCode(result);
    if (JSON.stringify(omitted) === JSON.stringify(result)) return { result };
    const message = "the site omits the source lines that its errors quote; --with-code keeps them";
    return { result: omitted, message };
  }
  const doubt = withCode || withoutCode ? undefined : findDoubt(result, site);
  if (!withoutCode && doubt === undefined) {
    const why = withCode ? "" : ", because it was measured with --with-code (see --without-code)";
    return { result, message: `the site shows the code of ${paths}${why}` };
  }
  const why = doubt === undefined ? "" : `, because ${doubt} (see --with-code)`;
  return { result: omitCode(result), message: `the site omits the code of ${paths}${why}` };
}

/** Returns the reason to doubt that the author expects the code on a site, if there is one. */
function findDoubt(result: Result, site: Site): string | undefined {
  const { repeats, command } = result;
  const modules = listEmbeddedModules(result);
  // A repeat takes the flags of its original, so it says nothing new about the author's intent.
  // Neither does a command that was saved from a repeat, whose modules are the restored copies.
  const isInherited = repeats !== undefined || modules.some(({ path }) => isRestoredModule(path));
  if (isInherited && !command.includes("--with-code")) {
    const address = site.listAddresses().find((each) => each === repeats);
    const original = address === undefined ? undefined : site.read(address);
    const shown = original?.result.modules?.map(({ code }) => code) ?? [];
    return modules.every(({ code }) => shown.includes(code))
      ? undefined
      : repeats === undefined
        ? "it took that code from another result"
        : "it repeats a result whose code is not on the site";
  }
  return isCodePublic(result)
    ? undefined
    : "it may come from a release that promised to remove code";
}

/** Node's `assert.ok` appends its own call, as read from the source file, to this message. */
const QUOTED_ASSERTION = /(?<=The expression evaluated to a falsy value):.*/s;

/** Returns the result without code. The paths and hashes of its modules stay. */
export function omitCode(result: Result): Result {
  const modules = result.modules?.map(({ code: _, isPublic: __, ...module }) => module);
  const text = JSON.stringify({ ...result, modules }, (_name, value) => {
    return typeof value === "string" ? value.replace(QUOTED_ASSERTION, "") : value;
  });
  return JSON.parse(text);
}
