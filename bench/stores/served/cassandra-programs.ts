// Finds Cassandra's JAR files on this machine, or downloads them if the user has opted in.

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { StoreError } from "../../system/store-error.ts";

const VERSION = "5.0.9";
const SIZE = "70 MB";

/** A Maven project that fetches Cassandra with all its dependencies. */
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
 * Resolves to the JAR files in CASSANDRA_HOME if it is set, and otherwise to the downloaded ones.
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
    const what = `no Cassandra installation found in CASSANDRA_HOME (${home})`;
    throw new StoreError(
      "STORE_PROGRAM",
      `${what}: set it to the folder that contains Cassandra's lib folder`,
    );
  }
  const caches = process.env.XDG_CACHE_HOME || path.join(os.homedir(), ".cache");
  const cache = path.join(caches, "ringbench", `cassandra-${VERSION}`);
  const found = archivesIn(cache);
  if (found.length > 0) return found;
  if (!downloads) {
    const own = "set CASSANDRA_HOME to an installation";
    const other =
      "run ringbench stores up cassandra --download to " + `fetch ${SIZE} from Maven Central`;
    throw new StoreError("STORE_PROGRAM", `Cassandra is not installed: ${own}, or ${other}`);
  }
  warn(`downloading Cassandra ${VERSION} (${SIZE}) from Maven Central to ${cache}`);
  await download(cache);
  return archivesIn(cache);
}

/** Linux packages keep some JAR files next to `lib` instead of inside it. */
function archivesIn(home: string): readonly string[] {
  const found = ["*.jar", "lib/*.jar"].flatMap((each) => fs.globSync(each, { cwd: home }));
  const isThere = found.some((name) => /cassandra(-all)?-\d/.test(name));
  return isThere ? found.map((name) => path.resolve(home, name)) : [];
}

/**
 * Downloads into a temporary folder and then renames it, so that an interrupted download is never
 * used.
 */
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
    throw new StoreError("STORE_PROGRAM", `cannot download Cassandra: ${why}`);
  }
}
