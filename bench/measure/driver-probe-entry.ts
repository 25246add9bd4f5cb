// The process of driver-probe.ts.

import { measureOverhead } from "../../engines/drivers/overhead.ts";
import { openEngine } from "../../engines/registry.ts";
import { systemClock } from "../../engines/storage/machine.ts";
import { serveRequests } from "../system/worker/serve.ts";
import type { DriverRequests } from "./driver-probe.ts";

function readCpuNs(): number {
  const { user, system } = process.cpuUsage();
  return 1000 * (user + system);
}

serveRequests<DriverRequests>({
  async probe({ name, options, isExport }) {
    const engine = await openEngine(name, options);
    const exported = isExport ? engine.exportSettings?.() : undefined;
    await engine.close();
    return { exported };
  },
  async measureOverhead({ name, options, sizes }) {
    const engine = await openEngine(name, options);
    const costs = await measureOverhead(engine, { ...sizes, readCpuNs, clock: systemClock });
    await engine.close();
    return { costs };
  },
});
