import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { parse } from "csv-parse/sync";
import { expect, test } from "vitest";
import { evaluateReproduction } from "../../../../bench/addons/claims/reevaluate.ts";
import { Site } from "../../../../bench/addons/publish/site.ts";
import { getRingbenchVersion } from "../../../../bench/system/package-info.ts";
import { formatPublishedResult } from "../../../../reports/addons/publish/published-text.ts";
import { getResultAddress } from "../../../../reports/analysis/address.ts";
import { hashJsonValue } from "../../../../reports/model/digest.ts";
import { writeEngineVariant } from "../../../support/changed-engine.ts";
import { runProgram } from "../../../support/run-program.ts";
import { newDir } from "../../cli/new-dir.ts";
import { inProcessCli } from "../../cli/run-cli.ts";
import { createSiteResult, TestSite } from "./results.ts";

// Tests the static site of published results. A result's address is its id, and its page is in r/.
// A question page, in q/, collects the results that measure the same workload on one kind of
// machine. A repeat reruns an earlier result, whose address it stores in `repeats`.

const createSite = () => new TestSite(newDir());

function listQuestionPages(site: TestSite): string[] {
  return Object.keys(site.readFiles()).filter((name) => name.startsWith("q/"));
}

test("adding a result changes only its pages and the lists, and renames no page", async () => {
  const site = createSite();
  await site.add({ day: 1 });
  const [question] = listQuestionPages(site);
  await site.add({ day: 2, cpuModel: "Fast CPU" });
  await site.add({ day: 3, benchmark: "workloadb" });
  const before = site.readFiles();
  const address = await site.add({ day: 4, version: "2.0.0" });
  const after = site.readFiles();
  expect(Object.keys(after).filter((name) => after[name] !== before[name])).toEqual([
    ...["all.csv", "answers.html", `data/${address}.json`, "index.html"],
    ...[question, `r/${address}.html`, "results.html"],
  ]);
  expect(Object.keys(after)).toEqual(expect.arrayContaining(Object.keys(before)));
  // The address of a result must stay the same in every release.
  expect(address).toBe("2026-01-04-6c4fc32493");
  await site.run();
  expect(site.readFiles()).toEqual(after);
});

test("a build removes the pages of a result that is gone, and keeps the user's own", async () => {
  const site = createSite();
  const address = await site.add({ day: 1 });
  await site.add({ day: 2, benchmark: "workloadb" });
  fs.writeFileSync(path.join(site.dir, "r/about.html"), "mine");
  fs.rmSync(path.join(site.dir, `data/${address}.json`));
  await site.run();
  expect(site.readFiles()).not.toHaveProperty([`r/${address}.html`]);
  expect([listQuestionPages(site).length, site.text("r/about.html")]).toEqual([1, "mine"]);
});

test("Git tracks only results and settings, which suffice to rebuild the site", async () => {
  const site = createSite();
  const address = await site.add({ day: 1 });
  const before = site.readFiles();
  const git = (...args: string[]) => execFileSync("git", args, { cwd: site.dir, encoding: "utf8" });
  git("init", "-q");
  git("add", ".");
  expect(git("ls-files")).toBe(`.gitignore\ndata/${address}.json\nsite.json\n`);
  git("clean", "-xdfq");
  fs.rmSync(path.join(site.dir, ".git"), { recursive: true });
  await site.run();
  expect(site.readFiles()).toEqual(before);
});

test("the index shows each machine's fastest store, the confidence and the publisher", async () => {
  const site = createSite();
  await site.add({ day: 1 }, "--by", "Ada", "--maker-of", "lsm");
  await site.add({ day: 2, cpuModel: "Fast CPU", rates: { lsm: 300, lmdb: 301 } });
  const index = site.text("index.html");
  expect(index).toMatch(
    /Fast CPU.* lmdb or lsm equivalent \(within 5 %\) 2026-01-02 by anonymous .*Slow CPU/,
  );
  expect(index).toContain(
    "lsm ahead of lmdb 2.00 times lmdb (95 % interval: 2.00 to 2.00) 2026-01-01",
  );
  expect(index).toContain("2026-01-01 by Ada developer of lsm");
});

test("results whose configs differ in traffic get separate question pages", async () => {
  const site = createSite();
  await site.add({ day: 1, over: { config: { traffic: "80 % reads", engines: ["a"] } } });
  await site.add({ day: 2, over: { config: { traffic: "80 % reads", engines: ["b"] } } });
  expect(listQuestionPages(site)).toHaveLength(1);
  await site.add({ day: 3, over: { config: { traffic: "20 % reads" } } });
  expect(listQuestionPages(site)).toHaveLength(2);
});

test("the fastest store stays listed if a later result omits it; marks old versions", async () => {
  const site = createSite();
  await site.add({ day: 1, version: "1.9.0", rates: { best: 900, lsm: 200, lmdb: 100 } });
  await site.add({ day: 2, version: "1.9.0" });
  expect(site.text("index.html")).toMatch(/lsm ahead of lmdb .* best ahead of lsm, lmdb/);
  await site.add({ day: 3, version: "1.2.0", benchmark: "b", rates: { best: 2, other: 1 } });
  expect(site.text("index.html").match(/\w+ old: [\d.]+/g)).toEqual(["best old: 1.2.0"]);
  await site.add({ day: 4, version: "1.10.0", benchmark: "b", rates: { best: 2, other: 1 } });
  expect(site.text("index.html").match(/\w+ old: [\d.]+/g)).toEqual(["best old: 1.9.0"]);
});

test("ringbench versions are ordered by commit time, not by result date", async () => {
  const site = createSite();
  const { environment } = createSiteResult({ day: 1 });
  for (const [day, month] of [2, 1].entries()) {
    const commit = {
      gitCommit: `abcdef${month}`,
      gitCommittedAt: `2025-0${month}-01T00:00:00.000Z`,
    };
    const over = { environment: { ...environment, ...commit } };
    await site.add({ day: day + 1, version: environment.ringbench, over });
  }
  expect(site.text("index.html")).toMatch(/lsm old: \S+\+abcdef1/);
  expect(site.text(listQuestionPages(site)[0]!)).toMatch(/abcdef1 to \S+abcdef2/);
});

test("the version history shows where a store became slower", async () => {
  const site = createSite();
  const results = Array.from({ length: 12 }, (_, i) => {
    const rates = { lsm: (i < 7 ? 200 : 150) + (i % 3), lmdb: 100 + (i % 2) };
    return site.save(createSiteResult({ day: i + 1, version: `1.${i}.0`, rates }));
  });
  await site.run(...results);
  const changes = site.text(listQuestionPages(site)[0]!).match(/\w+: [-+]\d+ %.*?and \S+/g);
  expect(changes).toEqual([expect.stringMatching(/^lsm: -25 %.* between 1\.6\.0 .* and 1\.7\.0$/)]);
});

test("a withdrawn or corrected result is unlisted, and its page gives the reason", async () => {
  const site = createSite();
  const first = await site.add({ day: 1, rates: { wrong: 900, lmdb: 100 } });
  const second = await site.add({ day: 2 }, "--corrects", first, "--reason", "a busy disk");
  expect(site.text(`r/${first}.html`)).toMatch(new RegExp(`Corrected on .* a busy disk ${second}`));
  expect(site.text("index.html")).not.toContain("wrong");
  await site.run("--withdraw", `r/${second}.html`, "--reason", "a slip", "--by", "Ada");
  expect(site.text(`r/${second}.html`)).toMatch(/Withdrawn on .* by Ada a slip/);
  expect(site.text("index.html")).toContain("There are no results yet");
  const lines = parse<Record<string, string>>(site.read("all.csv"), { columns: true });
  expect(lines).toHaveLength(12);
  expect(lines[0]).toMatchObject({ address: second, status: "withdrawn", opsPerSec: "198020" });
  expect(lines[11]).toMatchObject({ address: first, status: "corrected", store: "lmdb", run: "3" });
  expect((await site.run("--withdraw", first, "--reason", "x")).err).toContain("already");
  fs.writeFileSync(path.join(site.dir, "data", `${first}.notice.json`), "{");
  expect(await site.run("--check")).toMatchObject({
    exit: 1,
    out: expect.stringContaining("JSON"),
  });
});

test("each other publisher counts as one repeat, and disagreements are shown", async () => {
  const site = createSite();
  const repeats = await site.add({ day: 1 }, "--by", "Ada");
  const again = (day: number, by: string, verdict: "holds" | "fails") => {
    const claims = [{ claim: "engine=lsm opsPerSec > engine=lmdb", verdict, unit: "times" }];
    const rates = { lsm: day + (verdict === "holds" ? 200 : 50), lmdb: day + 100 };
    return site.add({ day, rates, over: { repeats, claims } }, "--by", by);
  };
  await again(2, "ada", "holds");
  expect(site.text(`r/${repeats}.html`)).not.toContain("repeated by");
  for (const [i, by] of ["Bob", "Bob", "Cy"].entries()) await again(3 + i, by, "holds");
  const last = await again(6, "Di", "fails");
  expect(site.text(`r/${repeats}.html`)).toContain("repeated by 2 others 1 repeat disagrees");
  await site.run("--withdraw", last, "--reason", "a slip");
  expect(site.text(`r/${repeats}.html`)).not.toContain("disagrees");
});

test.each([
  [{ lsm: 210, lmdb: 101 }, "repeated by 1 other", "agrees"],
  [{ lsm: 50, lmdb: 101 }, "1 repeat disagrees", "disagrees"],
  [{ lsm: 2000, lmdb: 101 }, "1 repeat finds different ratios", "finds different ratios"],
  [{ lsm: 201 }, "1 repeat is inconclusive", "is inconclusive"],
])(
  "a repeat with rates %j shows its outcome on both results, in lists and pages",
  async (rates, mark, outcome) => {
    const site = createSite();
    const repeats = await site.add({ day: 1 }, "--by", "Ada");
    // Use another machine, so that the index page lists both results.
    const again = { day: 2, rates, cpuModel: "Fast CPU" };
    const compared = evaluateReproduction(
      createSiteResult({ day: 1 }),
      createSiteResult(again).rows,
    );
    const address = await site.add({ ...again, over: { repeats, ...compared } }, "--by", "Bob");
    for (const page of ["index.html", "results.html", `r/${repeats}.html`]) {
      expect(site.text(page)).toContain(`Ada ${mark}`);
    }
    for (const page of ["index.html", "results.html", `r/${address}.html`]) {
      expect(site.text(page)).toContain(`Bob a repeat that ${outcome}`);
    }
    expect(site.text(`r/${address}.html`)).toContain("Compared with the original");
  },
);

test("a repeat in the old format is compared pairwise once its original is added", async () => {
  const site = createSite();
  const original = { day: 1, rates: { a: 900, b: 300, c: 100 } };
  const repeats = getResultAddress(createSiteResult(original));
  const claims = [
    { claim: "engine=a opsPerSec > engine=c", verdict: "holds" as const, unit: "times" },
  ];
  const rates = { a: 303, b: 909, c: 101 };
  const address = await site.add({ day: 2, rates, over: { repeats, claims } }, "--by", "Bob");
  await site.add(original, "--by", "Ada");
  expect(site.text("results.html")).toContain("Ada 1 repeat disagrees");
  expect(site.text(`r/${address}.html`)).toContain("a / b in workloada: opsPerSec disagrees 3.00x");
});

test("a store with unusable runs is marked, and gets no rank, bar or chart line", async () => {
  const site = createSite();
  for (const day of [1, 2]) {
    const measured = { day, rates: { blind: 900, lsm: 200, lmdb: 100 } };
    const rows = createSiteResult(measured).rows.map((row) => {
      return row.engine === "blind" ? { ...row, incomparable: "it found no key" } : row;
    });
    await site.add({ ...measured, over: { rows } });
  }
  expect(site.text("index.html")).toContain("lsm ahead of lmdb not ranked: blind");
  const page = listQuestionPages(site)[0]!;
  expect(site.text(page)).toMatch(/lsm first .* lmdb .* blind not comparable: it found no key/);
  expect(
    site
      .read(page)
      .match(/(?<=width:)[\d.]+(?=%")/g)!
      .slice(0, 3),
  ).toEqual(["100.0", "50.0", "0.0"]);
  expect(/<p class="keys">.*?<\/p>/s.exec(site.read(page))![0]).not.toContain("blind");
  const lines = parse<Record<string, string>>(site.read("all.csv"), { columns: true });
  expect(lines.filter(({ problem }) => problem !== "").map(({ store }) => store)).toEqual(
    Array(6).fill("blind"),
  );
});

test("a result stripped of details for size still shows that reads found nothing", async () => {
  const site = createSite();
  const template = createSiteResult({ day: 1, rates: { blind: 900, lsm: 200, lmdb: 100 } });
  const rows = template.rows.map((row) => {
    const perOperation = row.perOperation.map((each) => {
      return row.engine === "blind" ? { ...each, returns: { NOT_FOUND: each.count } } : each;
    });
    return { ...row, perOperation };
  });
  await site.add({ day: 1, over: { rows, config: { padding: "x".repeat(50_000) } } });
  expect(site.text("index.html")).toContain("not ranked: blind");
});

test("summaries cached by an earlier method version are rebuilt", async () => {
  const site = createSite();
  await site.add({ day: 1 });
  const built = JSON.parse(site.read(".built.json").replaceAll("2.00 times lmdb", "an old rule"));
  built.by = hashJsonValue([getRingbenchVersion(), JSON.parse(site.read("site.json"))]);
  fs.writeFileSync(path.join(site.dir, ".built.json"), JSON.stringify(built));
  await site.add({ day: 2, benchmark: "workloadb" });
  expect(site.text("index.html").match(/2\.00 times lmdb/g)).toHaveLength(2);
});

test.each([
  ["all its rows", { lsm: 200, lmdb: 100 }],
  ["some of its rows", { lsm: 201, lmdb: 100 }],
])("a result that copies %s from the original does not count as a repeat", async (_, rates) => {
  const site = createSite();
  const repeats = await site.add({ day: 1 }, "--by", "Ada");
  const claims = [
    { claim: "engine=lsm opsPerSec > engine=lmdb", verdict: "holds", unit: "times" } as const,
  ];
  const copy = await site.add({ day: 2, rates, over: { repeats, claims } }, "--by", "Bob");
  expect(site.text(`r/${repeats}.html`)).not.toMatch(/repeated by|The repeat/);
  expect(site.text(`r/${copy}.html`)).toContain(
    `It copies rows from ${repeats}, so it is not a repeat`,
  );
  expect(site.text(`r/${copy}.html`)).not.toContain("Compared with the original");
});

test("a retitled run is not added again, and one with changed values is rejected", async () => {
  const site = createSite();
  await site.add({ day: 1 });
  const before = site.readFiles();
  const renamed = await site.run(site.save(createSiteResult({ day: 1, over: { title: "Mine" } })));
  expect(renamed).toMatchObject({ exit: 0, err: expect.stringContaining("already published") });
  const valid = site.save(createSiteResult({ day: 2 }));
  const faster = site.save(createSiteResult({ day: 1, rates: { lsm: 400, lmdb: 100 } }));
  const refused = await site.run(valid, faster);
  expect(refused).toMatchObject({
    exit: 1,
    err: expect.stringContaining(`${faster}: the site already has`),
  });
  expect(site.readFiles()).toEqual(before);
});

test("untrusted text is escaped in HTML and CSV", async () => {
  const site = createSite();
  const text = `=<img src=x onerror="alert(1)"></style><script>`;
  const over = {
    title: text,
    command: [text],
    repeats: text,
    skipped: [{ engine: text, reason: text }],
  };
  const named = {
    rates: { [text]: 2, b: 1 },
    version: text,
    cpuModel: text,
    benchmark: text,
    over,
  };
  await site.add({ day: 1, ...named }, "--by", text);
  await site.add({ day: 2, ...named }, "--by", text);
  await site.run("--withdraw", await site.add({ day: 3, ...named }), "--reason", text);
  for (const [name, page] of Object.entries(site.readFiles())) {
    if (name.endsWith(".html")) expect(page, name).not.toMatch(/<img|<script>/);
  }
  const cells: string[][] = parse(site.read("all.csv"));
  expect(cells.flat().filter((cell) => cell.startsWith("="))).toEqual([]);
});

test("the index of a large site is at most 300 kB, and links to the full list", async () => {
  const site = createSite();
  await site.add({ day: 1 });
  const template = createSiteResult({ day: 1 });
  for (let seed = 1; seed <= 30; seed++) {
    const rows = Array.from({ length: 30 }, (_, i) => {
      return template.rows.map((row) => ({ ...row, benchmark: `${seed}-${i}` }));
    }).flat();
    const result = { ...template, seed: 100 + seed, rows };
    const text = formatPublishedResult(result, { makerOf: [], licence: "CC-BY-4.0" });
    expect(Buffer.byteLength(text)).toBeLessThan(50_000);
    fs.writeFileSync(path.join(site.dir, "data", `${getResultAddress(result)}.json`), text);
  }
  await site.run();
  const sizes = ["index.html", "site.css", "site.js"].map((name) =>
    Buffer.byteLength(site.read(name)),
  );
  expect(sizes.reduce((sum, bytes) => sum + bytes)).toBeLessThanOrEqual(300_000);
  expect(site.text("index.html")).toContain("See all 901");
  expect(site.read("answers.html").match(/<tr><td>/g)).toHaveLength(901);
});

test("a directory with pages that ringbench did not write is left unchanged", async () => {
  const site = createSite();
  fs.mkdirSync(site.dir);
  fs.writeFileSync(path.join(site.dir, "index.html"), "mine");
  const { exit } = await site.run(site.save(createSiteResult({ day: 1 })));
  expect([exit, site.readFiles()]).toEqual([64, { "index.html": "mine" }]);
});

test("an engine that is not built in is marked wherever the site lists it", async () => {
  const site = createSite();
  const module = writeEngineVariant(newDir(), "rocksdb", "{}");
  const out = path.join(newDir(), "out");
  const sizes = ["--benchmarks", "fillseq", "--records", "100", "--warmup", "0"];
  await inProcessCli("engines", "--engines", `memory,${module}`, ...sizes, "--out", out);
  expect(await site.run(out)).toMatchObject({ exit: 0 });
  const stores = parse(site.read("all.csv"), { columns: true }) as { store: string }[];
  expect(stores.map(({ store }) => store)).toEqual(["memory", "rocksdb (not built in)"]);
  expect(site.text(listQuestionPages(site)[0]!)).toContain("rocksdb (not built in)");
});

test("a second publisher is refused while one is writing, and changes nothing", async () => {
  const site = createSite();
  await site.add({ day: 1 });
  const before = site.readFiles();
  const second = site.save(createSiteResult({ day: 2 }));
  const ended = new Site(site.dir).update(() =>
    runProgram(".", "publish", second, "--to", site.dir),
  );
  expect(ended).toMatchObject({
    exit: 70,
    err: expect.stringContaining("another process is publishing"),
  });
  expect(site.readFiles()).toEqual(before);
  expect(await site.run(second)).toMatchObject({ exit: 0 });
});

test("publish reuses the directory left by an interrupted first publish", async () => {
  const site = createSite();
  for (const folder of ["data", "r", "q"])
    fs.mkdirSync(path.join(site.dir, folder), { recursive: true });
  const address = await site.add({ day: 1 });
  expect(site.read("results.html")).toContain(address);
});
