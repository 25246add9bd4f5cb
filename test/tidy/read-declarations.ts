// Finds the names that a file introduces. References are omitted, so that a name is reported once,
// at the place where it can be changed.

import type { Node, SourceFile } from "typescript/ast";
import * as is from "typescript/ast/is";
import type { DeclarationInfo } from "./file-info.ts";
import { getNodeLine, walk } from "./tree.ts";

export function readDeclarations(file: SourceFile): DeclarationInfo[] {
  const found: DeclarationInfo[] = [];
  walk(file, (node) => {
    if (!is.isIdentifier(node) && !is.isPrivateIdentifier(node)) return undefined;
    const { parent } = node;
    if (!("name" in parent) || parent.name !== node || takesNameFromElsewhere(parent)) return false;
    found.push({ name: node.text, isField: isField(parent), line: getNodeLine(file, node) });
    return false;
  });
  return found;
}

/** Returns true for `a.name`, `import { name }`, `export { name }` and `const { name } = a`. */
function takesNameFromElsewhere(node: Node): boolean {
  if (is.isPropertyAccessExpression(node)) return true;
  if (is.isImportSpecifier(node) || is.isExportSpecifier(node)) return !node.propertyName;
  return is.isBindingElement(node) && is.isObjectBindingPattern(node.parent) && !node.propertyName;
}

function isField(node: Node): boolean {
  return (
    is.isPropertySignatureDeclaration(node) ||
    is.isPropertyAssignment(node) ||
    is.isShorthandPropertyAssignment(node)
  );
}
