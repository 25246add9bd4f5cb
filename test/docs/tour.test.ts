import fs from "node:fs";
import { expect, onTestFinished, test } from "vitest";
import { reservePortRange } from "../support/free-port.ts";
import { runTour } from "./tour.ts";

test("the commands of the tour print what it shows, and it has all its pictures", async () => {
  const { first, release } = await reservePortRange();
  onTestFinished(release);
  const pictures: string[] = [];
  await runTour(["--port", String(first)], async (file) => void pictures.push(file));
  const files = fs.readdirSync("docs/cluster").filter((name) => name.endsWith(".png"));
  expect(pictures.sort()).toEqual(files.sort());
});
