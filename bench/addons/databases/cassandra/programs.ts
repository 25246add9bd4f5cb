// Finds Cassandra's JAR files on this machine, or downloads them if the user has opted in.

import { execFile } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { promisify } from "node:util";
import { StoreError } from "../../../system/store-error.ts";

const VERSION = "5.0.9";
const DOWNLOAD_SIZE = "70 MB";

/** A Maven project that fetches Cassandra with all its dependencies. */
const POM_XML = `<project xmlns="http://maven.apache.org/POM/4.0.0">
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
export async function findCassandraJars(
  mayDownload: boolean,
  warn: (line: string) => void = () => {},
): Promise<readonly string[]> {
  const home = process.env.CASSANDRA_HOME;
  if (home !== undefined) {
    const found = listJars(home);
    if (found.length > 0) return found;
    const what = `no Cassandra installation found in CASSANDRA_HOME (${home})`;
    throw new StoreError(
      "STORE_PROGRAM",
      `${what}: set it to the folder that contains Cassandra's lib folder`,
    );
  }
  const caches = process.env.XDG_CACHE_HOME || path.join(os.homedir(), ".cache");
  const cache = path.join(caches, "ringbench", `cassandra-${VERSION}`);
  const found = listJars(cache);
  if (found.length > 0) return found;
  if (!mayDownload) {
    const homeAdvice = "set CASSANDRA_HOME to an installation";
    const downloadAdvice =
      "run ringbench stores up cassandra --download to " +
      `fetch ${DOWNLOAD_SIZE} from Maven Central`;
    throw new StoreError(
      "STORE_PROGRAM",
      `Cassandra is not installed: ${homeAdvice}, or ${downloadAdvice}`,
    );
  }
  warn(`downloading Cassandra ${VERSION} (${DOWNLOAD_SIZE}) from Maven Central to ${cache}`);
  await download(cache);
  return listJars(cache);
}

/** Linux packages keep some JAR files next to `lib` instead of inside it. */
function listJars(home: string): readonly string[] {
  const found = ["*.jar", "lib/*.jar"].flatMap((pattern) => fs.globSync(pattern, { cwd: home }));
  const hasCassandraJar = found.some((name) => /cassandra(-all)?-\d/.test(name));
  return hasCassandraJar ? found.map((name) => path.resolve(home, name)) : [];
}

/**
 * Downloads into a temporary folder and then renames it, so that an interrupted download is never
 * used.
 */
async function download(cache: string): Promise<void> {
  const tempDir = `${cache}.${process.pid}`;
  fs.mkdirSync(tempDir, { recursive: true });
  try {
    fs.writeFileSync(path.join(tempDir, "pom.xml"), POM_XML);
    const goal = [
      "dependency:copy-dependencies",
      "-DincludeScope=runtime",
      "-DoutputDirectory=lib",
    ];
    await promisify(execFile)("mvn", ["-q", "-B", ...goal], { cwd: tempDir });
    fs.renameSync(tempDir, cache);
  } catch (error) {
    fs.rmSync(tempDir, { recursive: true, force: true });
    const { code, stdout = "", message } = error as Error & { code?: string; stdout?: string };
    const errorLine = stdout.split("\n").find((line) => line.includes("ERROR")) ?? message;
    const why = code === "ENOENT" ? "Maven (mvn) is not installed" : errorLine.split("\n")[0];
    throw new StoreError("STORE_PROGRAM", `cannot download Cassandra: ${why}`);
  }
}
