// Replaces the files of control groups and processes with a table, so that no real group or
// process is touched.

import fs from "node:fs";
import { onTestFinished, vi } from "vitest";

const isFaked = (file: unknown): file is string => {
  return typeof file === "string" && /^\/(?:sys\/fs\/cgroup|proc)\b/.test(file);
};

function createError(code: string): Error {
  return Object.assign(new Error(code), { code });
}

/**
 * Returns the list of writes, each as "FILE TEXT". As in the kernel, a group with processes cannot
 * enable a controller.
 *
 * @param readOnly the paths without write permission
 */
export function fakeCgroups(files: Record<string, string>, readOnly: readonly string[] = []) {
  const writes: string[] = [];
  const fake = (name: keyof typeof fs, call: (file: string, text: string) => unknown) => {
    const real = fs[name] as (...args: unknown[]) => unknown;
    const spy = vi.spyOn(fs, name as "existsSync").mockImplementation(((...args: unknown[]) => {
      return isFaked(args[0]) ? call(args[0].replace(/\/$/, ""), String(args[1])) : real(...args);
    }) as never);
    onTestFinished(() => spy.mockRestore());
  };
  fake("existsSync", (file) => file in files);
  fake("mkdirSync", () => undefined);
  fake("readdirSync", () => []);
  fake("accessSync", (file) => {
    if (readOnly.includes(file)) throw createError("EACCES");
  });
  fake("readFileSync", (file) => {
    if (file in files) return files[file];
    throw createError("ENOENT");
  });
  fake("writeFileSync", (file, text) => {
    const procs = file.replace(/(?:ringbench-runner\/)?cgroup\.\w+$/, "cgroup.procs");
    const members = files[procs]?.split("\n").filter(Boolean) ?? [];
    if (file.endsWith("cgroup.procs")) files[procs] = members.filter((p) => p !== text).join("\n");
    else if (members.length > 0) throw createError("EBUSY");
    else files[file] = text.replace("+", "");
    writes.push(`${file} ${text}`);
  });
  return writes;
}
