// Measures the length of each function. Nested functions count towards that length, so that a long
// function cannot evade the limit with closures. `describe` callbacks only group tests, and are not
// measured.

import type { Node, SourceFile } from "typescript/ast";
import * as is from "typescript/ast/is";
import type { FunctionInfo } from "./file-info.ts";
import { getDottedName, getLineAtOffset, getNodeLine, walk } from "./tree.ts";

export function readFunctions(file: SourceFile): FunctionInfo[] {
  const found: FunctionInfo[] = [];
  const seen = new Map<string, number>();
  walk(file, (node) => {
    if (!is.isFunctionLikeDeclaration(node) || !("body" in node) || !node.body) return undefined;
    if (isDescribeCallback(node)) return undefined;
    const base = getFunctionName(node);
    const count = (seen.get(base) ?? 0) + 1;
    seen.set(base, count);
    const line = getNodeLine(file, node);
    const lines = getLineAtOffset(file.text, node.getEnd()) - line + 1;
    found.push({ name: count === 1 ? base : `${base}~${count}`, line, lines });
    return undefined;
  });
  return found;
}

/** Returns the first identifier of a callee: `describe` for `describe.skipIf(x)("name", f)`. */
function getRootCallee(node: Node): string {
  if (is.isCallExpression(node)) return getRootCallee(node.expression);
  if (is.isTaggedTemplateExpression(node)) return getRootCallee(node.tag);
  return getDottedName(node)?.split(".")[0] ?? "";
}

function isDescribeCallback(node: Node): boolean {
  const { parent } = node;
  return is.isCallExpression(parent) && getRootCallee(parent.expression) === "describe";
}

function getFunctionName(node: Node): string {
  const own = getDeclaredName(node);
  const { parent } = node;
  if (is.isClassDeclaration(parent) || is.isClassExpression(parent)) {
    return `${parent.name?.text ?? "class"}.${own ?? "constructor"}`;
  }
  if (own !== undefined) return own;
  if (is.isVariableDeclaration(parent) || is.isPropertyAssignment(parent)) {
    return getNameText(parent.name);
  }
  if (is.isPropertyDeclaration(parent)) return getNameText(parent.name);
  if (is.isCallExpression(parent)) {
    const title = parent.arguments[0];
    const callee = getDottedName(parent.expression) ?? getRootCallee(parent.expression);
    const named = title !== undefined && is.isStringLiteral(title);
    return named ? `${callee}(${title.text})` : `${callee}()`;
  }
  return "function";
}

function getDeclaredName(node: Node): string | undefined {
  const name = "name" in node ? (node.name as Node | undefined) : undefined;
  return name === undefined ? undefined : getNameText(name);
}

function getNameText(name: Node): string {
  return "text" in name ? String(name.text) : name.getText();
}
