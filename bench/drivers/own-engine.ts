// Recognises the repository of an engine in Go or Rust for which ringbench has a driver.

import { GO_MODULES, readGoModule } from "./go-recipe.ts";
import { COMPANION_CRATES, readCrateName } from "./rust-recipe.ts";

export interface OwnEngine {
  /** The name of its driver. */
  readonly name: string;
  readonly toolchain: "go" | "rust";
}

interface Folder {
  /** Returns the text of a file, or "" if it cannot be read. */
  readonly read: (file: string) => string;
}

export function findOwnEngine({ read }: Folder): OwnEngine | undefined {
  const module = readGoModule(read("go.mod"));
  const [name] = Object.entries(GO_MODULES).find(([, path]) => path === module) ?? [];
  if (name !== undefined) return { name, toolchain: "go" };
  const crate = readCrateName(read("Cargo.toml")) ?? "";
  return Object.hasOwn(COMPANION_CRATES, crate) ? { name: crate, toolchain: "rust" } : undefined;
}
