// Finds the programs of Cassandra on this machine, or downloads them for who agrees.

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { StoreError } from "../../system/store-error.ts";

const VERSION = "5.0.9";
const SIZE = "70 MB";

/** What Maven needs to know to fetch Cassandra with all that it uses. */
const PROJECT = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>ringbench</groupId><artifactId>cassandra</artifactId><version>1</version>
  <dependencies><dependency>
    <groupId>org.apache.cassandra</groupId>
    <artifactId>cassandra-all</artifactId>
    <version>${VERSION}</version>
  </dependency></dependencies>
</project>
`;

/**
 * Resolves to the Java archives: those of CASSANDRA_HOME, or else those that were downloaded.
 * Rejects with STORE_PROGRAM if there are none.
 */
export async function cassandraArchives(
  downloads: boolean,
  warn: (line: string) => void = () => {},
): Promise<readonly string[]> {
  const home = process.env.CASSANDRA_HOME;
  if (home !== undefined) {
    const found = archivesIn(home);
    if (found.length > 0) return found;
    const what = `CASSANDRA_HOME is ${home}, where no Cassandra is`;
    throw new StoreError("STORE_PROGRAM", `${what}: name the folder that has its lib`);
  }
  const caches = process.env.XDG_CACHE_HOME || path.join(os.homedir(), ".cache");
  const cache = path.join(caches, "ringbench", `cassandra-${VERSION}`);
  const found = archivesIn(cache);
  if (found.length > 0) return found;
  if (!downloads) {
    const own = "set CASSANDRA_HOME to the folder of one";
    const other = `ringbench stores up cassandra --download fetches ${SIZE} from Maven Central`;
    throw new StoreError("STORE_PROGRAM", `Cassandra is not on this machine: ${own}, or ${other}`);
  }
  warn(`Maven fetches Cassandra ${VERSION}, ${SIZE}, from Maven Central to ${cache}`);
  await download(cache);
  return archivesIn(cache);
}

/** Packages of Linux have some beside `lib`. */
function archivesIn(home: string): readonly string[] {
  const found = ["*.jar", "lib/*.jar"].flatMap((each) => fs.globSync(each, { cwd: home }));
  const isThere = found.some((name) => /cassandra(-all)?-\d/.test(name));
  return isThere ? found.map((name) => path.resolve(home, name)) : [];
}

/** The folder appears as a whole, so that one of an interrupted download is never used. */
async function download(cache: string): Promise<void> {
  const part = `${cache}.${process.pid}`;
  fs.mkdirSync(part, { recursive: true });
  try {
    fs.writeFileSync(path.join(part, "pom.xml"), PROJECT);
    const goal = [
      "dependency:copy-dependencies",
      "-DincludeScope=runtime",
      "-DoutputDirectory=lib",
    ];
    await promisify(execFile)("mvn", ["-q", "-B", ...goal], { cwd: part });
    fs.renameSync(part, cache);
  } catch (error) {
    fs.rmSync(part, { recursive: true, force: true });
    const { code, stdout = "", message } = error as Error & { code?: string; stdout?: string };
    const said = stdout.split("\n").find((line) => line.includes("ERROR")) ?? message;
    const why = code === "ENOENT" ? "Maven (mvn) is not installed" : said.split("\n")[0];
    throw new StoreError("STORE_PROGRAM", `Cassandra was not downloaded: ${why}`);
  }
}
