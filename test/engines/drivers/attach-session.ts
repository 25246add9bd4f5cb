// Further sessions of a driver on the test's own thread, so that the order of their calls is fixed.

import type { DriverEngine } from "../../../engines/drivers/driver-engine.ts";
import { getThreadBuffer } from "../../../engines/drivers/library.ts";
import type { Engine } from "../../../engines/engine.ts";

/** Closing the engine must follow `close`. Each call throws the error of the driver. */
export function attachSession(engine: Engine) {
  const driver = engine as DriverEngine;
  const { functions, handle: first } = driver.session;
  const buffer = Buffer.from(getThreadBuffer().buffer);
  const handle = driver.check(functions.attach!(first, buffer, buffer.length), "attach");
  return {
    put(key: string, value: string, isSynced = false): void {
      buffer.write(key + value);
      driver.check(functions.put(handle, key.length, value.length, Number(isSynced)), "put");
    },
    get(key: string): string {
      const length = driver.check(functions.get(handle, buffer.write(key), 0), "get");
      return buffer.toString("utf8", 0, length);
    },
    /** Reads the first record, and releases the cursor. */
    scan(): void {
      const cursor = driver.check(functions.seek(handle, 0, -1, 0, 0), "seek");
      driver.check(functions.next(handle, cursor, 1), "next");
      functions.end(handle, cursor);
    },
    sync: () => void driver.check(functions.sync(handle), "sync"),
    close: () => void driver.check(functions.close(handle), "close"),
  };
}

export type AttachedSession = ReturnType<typeof attachSession>;
