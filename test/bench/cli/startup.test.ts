import { execFileSync } from "node:child_process";
import { expect, test } from "vitest";

/** Prints the URL of every module that the process loads. */
const LISTER = `data:text/javascript,${encodeURIComponent(`
  import { registerHooks } from "node:module";
  registerHooks({ load: (url, context, next) => (console.log(url), next(url, context)) });
`)}`;

test.each(["--version", "--help"])("%s loads no command, and no package but the parser", (flag) => {
  const args = ["--import", LISTER, "scripts/launch.js", flag];
  const urls = execFileSync(process.execPath, args, { encoding: "utf8" }).match(/^file:.*/gm)!;
  expect(urls.filter((url) => /\/node_modules\/(?!commander\/)|\/commands\//.test(url))).toEqual(
    [],
  );
  expect(urls.length).toBeLessThan(70);
});
