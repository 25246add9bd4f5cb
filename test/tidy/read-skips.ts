// Finds the tests that can be skipped, and their titles, regardless of whether they are skipped on
// this machine.
//
// A test can be skipped by its declaration (`test.skipIf(x)`, `describe.runIf(x)`, `it.todo`, or a
// `skip` option), by a variable that holds such a modifier, or at run time (`context.skip()`). Its
// titles are its own and those of the enclosing `describe` blocks.

import type { Node, SourceFile } from "typescript/ast";
import * as is from "typescript/ast/is";
import type { SkippableTest } from "./file-info.ts";
import { getDottedName, getNodeLine, walk } from "./tree.ts";

const TEST_FUNCTIONS = new Set(["test", "it", "describe", "suite"]);
const SKIP_MODIFIERS = new Set(["skip", "skipIf", "runIf", "todo"]);

export function readSkips(file: SourceFile): SkippableTest[] {
  // Walking the tree is slow, and most files have none of these words.
  if (![...SKIP_MODIFIERS].some((word) => file.text.includes(word))) return [];
  const skipVariables = findSkipVariables(file);
  const found: SkippableTest[] = [];
  walk(file, (node) => {
    if (!is.isCallExpression(node)) return undefined;
    const isSkipped = isDeclaration(node, skipVariables)
      ? isSkippable(node, skipVariables)
      : isSkipCall(node);
    if (isSkipped)
      found.push({
        line: getNodeLine(file, node),
        names: joinEnclosingTitles(node, skipVariables),
      });
    return undefined;
  });
  return found;
}

/**
 * Returns the identifiers in a call chain: test, skipIf and each for
 * `test.skipIf(x).each(y)("name", f)`.
 */
function listCallChain(callee: Node): string[] {
  if (is.isCallExpression(callee)) return listCallChain(callee.expression);
  if (is.isTaggedTemplateExpression(callee)) return listCallChain(callee.tag);
  if (is.isPropertyAccessExpression(callee)) {
    return [...listCallChain(callee.expression), callee.name.text];
  }
  return getDottedName(callee)?.split(".") ?? [];
}

/** Returns the names of variables that hold `describe.skipIf(x)` or a similar expression. */
function findSkipVariables(file: SourceFile): Set<string> {
  const found = new Set<string>();
  walk(file, (node) => {
    if (!is.isVariableDeclaration(node) || node.initializer === undefined) return undefined;
    const parts = is.isConditionalExpression(node.initializer)
      ? [node.initializer.whenTrue, node.initializer.whenFalse]
      : [node.initializer];
    const skips = parts.map(listCallChain).some(([root = "", ...rest]) => {
      return TEST_FUNCTIONS.has(root) && rest.some((name) => SKIP_MODIFIERS.has(name));
    });
    if (skips) found.add(node.name.getText(file));
    return undefined;
  });
  return found;
}

/**
 * Returns true for the call that declares a test or a `describe` block with its title, and false
 * for earlier calls in the chain.
 */
function isDeclaration(node: Node, skipVariables: ReadonlySet<string>): boolean {
  if (!is.isCallExpression(node)) return false;
  const [root = ""] = listCallChain(node.expression);
  if (!TEST_FUNCTIONS.has(root) && !skipVariables.has(root)) return false;
  const { parent } = node;
  const isCalled =
    (is.isCallExpression(parent) && parent.expression === node) ||
    is.isPropertyAccessExpression(parent) ||
    (is.isTaggedTemplateExpression(parent) && parent.tag === node);
  return !isCalled && !isAssignedToVariable(node);
}

/**
 * Returns true for a call that initialises a variable: `const whenNightly = describe.skipIf(x)`
 * does not declare a test.
 */
function isAssignedToVariable({ parent }: Node): boolean {
  if (is.isConditionalExpression(parent)) return isAssignedToVariable(parent);
  return is.isVariableDeclaration(parent);
}

function isSkippable(node: Node, skipVariables: ReadonlySet<string>): boolean {
  if (!is.isCallExpression(node)) return false;
  const [root = "", ...rest] = listCallChain(node.expression);
  if (skipVariables.has(root) || rest.some((name) => SKIP_MODIFIERS.has(name))) return true;
  return node.arguments.some((argument) => {
    if (!is.isObjectLiteralExpression(argument)) return false;
    return argument.properties.some((property) => {
      return "name" in property && SKIP_MODIFIERS.has(property.name?.getText() ?? "");
    });
  });
}

/** Returns true for `context.skip()`, or for `skip()` from a destructured context. */
function isSkipCall(node: Node): boolean {
  if (!is.isCallExpression(node)) return false;
  const chain = listCallChain(node.expression);
  return chain.at(-1) === "skip" && !TEST_FUNCTIONS.has(chain[0]!);
}

/** Joins the literal text of all enclosing titles. Interpolated values are omitted. */
function joinEnclosingTitles(node: Node, skipVariables: ReadonlySet<string>): string {
  const names: string[] = [];
  for (let ancestor: Node | undefined = node; ancestor !== undefined; ancestor = ancestor.parent) {
    if (!is.isCallExpression(ancestor) || !isDeclaration(ancestor, skipVariables)) continue;
    const title = ancestor.arguments[0];
    if (title !== undefined) names.unshift(getTitleText(title));
  }
  return names.join(" > ");
}

function getTitleText(title: Node): string {
  if (is.isStringLiteral(title) || is.isNoSubstitutionTemplateLiteral(title)) return title.text;
  if (!is.isTemplateExpression(title)) return "";
  return title.head.text + title.templateSpans.map(({ literal }) => literal.text).join("…");
}
