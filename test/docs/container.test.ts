// The tests do not build the container image. They only check that its files match the package.

import { expect, test } from "vitest";
import { readText } from "../tidy/checkout.ts";

const containerfile = readText("Containerfile");
const manifest = JSON.parse(readText("package.json"));

test("the image links the package's executable", () => {
  expect(containerfile).toContain(`/ringbench/${manifest.bin.ringbench} /usr/local/bin/ringbench`);
});

test("the entrypoint is the script that sets the ownership of output files", () => {
  const script = "container-entrypoint.sh";
  expect(containerfile).toContain(`\nCOPY scripts/${script} /usr/local/bin/\n`);
  expect(containerfile).toContain(`\nENTRYPOINT ["tini", "--", "${script}", "ringbench"]\n`);
});

test("the prepare script is copied before `npm ci` runs it", () => {
  const [before] = containerfile.split("RUN npm ci");
  const scripts = new Set<string>(manifest.scripts.prepare.match(/scripts\/\S+/g));
  expect(scripts.size).toBeGreaterThan(0);
  for (const script of scripts) expect(before).toContain(`COPY ${script} `);
});

test("the clients of databases have versions in the lock file", () => {
  const { packages } = JSON.parse(readText("package-lock.json"));
  const names = Object.keys(manifest.peerDependencies);
  expect(names).toEqual(expect.arrayContaining(["pg", "redis"]));
  expect(names.filter((name) => packages[`node_modules/${name}`] === undefined)).toEqual([]);
});

test("the image has the major version of Node that the package requires", () => {
  const [major] = /\d+/.exec(manifest.engines.node)!;
  expect(containerfile).toContain(`\nARG NODE=node:${major}-`);
});

test(".dockerignore covers everything in .gitignore", () => {
  const ignored = readText(".gitignore").trim().split("\n");
  const patterns = ignored.map((line) => {
    const pattern = line.replace(/\/$/, "");
    return pattern.startsWith("!/") ? pattern.replace("/", "") : `**/${pattern}`;
  });
  expect(readText(".dockerignore").split("\n")).toEqual(expect.arrayContaining(patterns));
});

test("the guide says that the image lacks native drivers, unless it builds them", () => {
  const isDenied = /neither .* nor \[native drivers\]/.test(readText("docs/guides/container.md"));
  expect(isDenied).toBe(!containerfile.includes("drivers build"));
});
