// Checks docs/reference/cli.md against the commands.

import os from "node:os";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { getFullCommandName } from "../../bench/cli/command-name.ts";
import { cli } from "../bench/cli/run-cli.ts";
import { expectRecorded } from "../support/recorded.ts";
import { formatReference, listDescendants, loadCommands } from "./cli-reference.ts";

const PAGE = fileURLToPath(new URL("../../docs/reference/cli.md", import.meta.url));
const root = await loadCommands();
const page = formatReference(root);

test("the command reference matches the help", () => {
  expectRecorded(PAGE, page);
});

test("the section of each command names every flag of its full help", async () => {
  const sections = page.split(/^#+ /m);
  for (const name of listDescendants(root).map(getFullCommandName)) {
    const section = sections.find((text) => text.startsWith(`${name}\n`));
    const { out } = await cli(...name.split(" "), "--help", "--all");
    const options = out.split("\nOptions:\n")[1]!.split("\n\n")[0]!;
    for (const [, flag] of options.matchAll(/^ {2}(?!-h,)(-[\w-]+)/gm)) {
      expect(section, name).toMatch(new RegExp(`\`${flag}[\`, ]`));
    }
  }
});

test("the command reference has no path of this machine", () => {
  for (const dir of [process.cwd(), process.execPath, `${os.homedir()}/.`]) {
    expect(page).not.toContain(dir);
  }
});
