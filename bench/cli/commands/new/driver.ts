// The files that `ringbench new engine --language` generates: a small engine, and the glue that
// makes it a driver.

import fs from "node:fs";
import path from "node:path";
import { DRIVER_SOURCES_DIR } from "../../../../engines/drivers/catalog.ts";
import { deriveEngineName } from "./engine.ts";
import { renderStarterTemplate, type Starter, withReadme } from "./starter.ts";

export const LANGUAGES = ["c", "rust", "go"] as const;
type Language = (typeof LANGUAGES)[number];

/** A file's path in the project, its path among the sources of the drivers, and its purpose. */
type Copy = readonly [path: string, source: string, about: string];

const ENGINE = "the engine (records in memory, and a log); replace it with your own";
const GLUE = "exports the engine as a driver; it needs no changes";
const HEADER: Copy = ["ringbench_driver.h", "ringbench_driver.h", "the contract of a driver"];
const CRATE = "rust/ringbench-driver";

function getProject(language: Language): { copies: Copy[]; build: string; library: string } {
  switch (language) {
    case "c":
      return {
        copies: [["driver.c", "starters/c/driver.c", ENGINE]],
        build: "cc -O2 -shared -fPIC -o driver.so driver.c",
        library: "./driver.so",
      };
    case "go":
      return {
        copies: [
          ["engine.go", "starters/go/engine.go", ENGINE],
          ["glue.go", "go/glue.go", GLUE],
          ["clients.go", "go/clients.go", "runs the clients as goroutines; it needs no changes"],
          ["client_calls.go", "go/client_calls.go", "the calls of these clients"],
          ["go.mod", "starters/go/go.mod", "the module"],
        ],
        build: "go build -buildmode=c-shared -o driver.so .",
        library: "./driver.so",
      };
    case "rust": {
      const cwd = path.join(DRIVER_SOURCES_DIR, CRATE);
      const glue = fs.globSync(["Cargo.toml", "src/**/*.rs"], { cwd }).sort();
      return {
        copies: [
          ["src/lib.rs", "starters/rust/src/lib.rs", ENGINE],
          ["Cargo.toml", "starters/rust/Cargo.toml", "the package"],
          ...glue.map((file): Copy => [`ringbench-driver/${file}`, `${CRATE}/${file}`, GLUE]),
        ],
        build: "cargo build --release",
        library: `./target/release/libmy_engine.${process.platform === "darwin" ? "dylib" : "so"}`,
      };
    }
  }
}

/** @param program how the user runs ringbench */
export function createDriverStarter(dir: string, language: Language, program: string): Starter {
  const name = deriveEngineName(dir);
  const { copies, build, library } = getProject(language);
  const files = [...copies, HEADER].map(([file, source, about]) => {
    const content = fs
      .readFileSync(path.join(DRIVER_SOURCES_DIR, source), "utf8")
      .replace(/(?<="name\\?": \\?")(?:starter|my-engine)/, name)
      .replace(`../../${CRATE}`, "ringbench-driver");
    return { path: file, about, content };
  });
  const readme = (list: string) =>
    renderStarterTemplate("driver-readme.txt", { name, build, library, files: list });
  const steps = [`conform ${library}`, `choose --like workloada --engines lsm,${library}`];
  return {
    home: ".",
    files: withReadme(files, ".", readme),
    steps: [build, ...steps.map((step) => `${program} ${step}`)],
    notes: [],
  };
}
