/** Returns the program and its first arguments. CC and CXX select the compilers, as in make. */
export function getToolCommand(tool: string): string[] {
  const chosen = { cc: process.env.CC, "c++": process.env.CXX }[tool];
  return (chosen?.trim() || tool).split(/\s+/);
}

/** Our C is C23. The GNU dialect also declares the functions of POSIX. */
export const C_STANDARD = "-std=gnu23";
