// Measures the overhead of one driver, and writes it to a file as JSON (driver-overhead.ts).

import { measureOverhead } from "../../../engines/drivers/overhead.ts";
import { openEngine } from "../../../engines/registry.ts";
import { systemClock } from "../../../engines/storage/machine.ts";
import { saveFile } from "../../../engines/storage/save-file.ts";
import { firstLine } from "../../../engines/user-module.ts";
import type { OverheadOutcome, OverheadRequest } from "./driver-overhead.ts";

function readCpuNs(): number {
  const { user, system } = process.cpuUsage();
  return 1000 * (user + system);
}

async function measure(request: OverheadRequest, dir: string): Promise<OverheadOutcome> {
  const { engine: name, settings, durability = "os", ...sizes } = request;
  const options = { dir, settings, durability, scratch: true, cacheBytes: 512 * 2 ** 20 };
  const engine = await openEngine(name, options);
  try {
    const costs = await measureOverhead(engine, { ...sizes, readCpuNs, clock: systemClock });
    return costs ? { costs } : { failure: "the driver has no native loop; add rb_loop to it" };
  } finally {
    await engine.close();
  }
}

const [request, dir, output] = process.argv.slice(2) as [string, string, string];
const outcome = await measure(JSON.parse(request), dir).catch((error: unknown) => {
  return { failure: firstLine(error) };
});
saveFile(output, JSON.stringify(outcome));
