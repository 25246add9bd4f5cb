// Escapes untrusted text for a terminal, Markdown or HTML. Engine names, titles, notes and errors
// may contain terminal control sequences, Markdown or markup.

/**
 * Control characters except tab and line feed, bidirectional controls, and characters that XML
 * forbids.
 */
const CONTROL_CHARACTERS =
  // biome-ignore lint/suspicious/noControlCharactersInRegex: matching them is the purpose.
  /[\0-\x08\v-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069\ufffe\uffff]/g;

/** Keeps line breaks. Control characters are escaped as in JSON, so JSON stays equivalent. */
export function escapeControlCharacters(text: string): string {
  return text.replaceAll("\r\n", "\n").replace(CONTROL_CHARACTERS, escapeCharacter);
}

/** Like `escapeControlCharacters`, on one line, for table cells and names within a sentence. */
export function toSingleLine(text: string): string {
  return escapeControlCharacters(text.replace(/[\t\n\v\f\r\x85\u2028\u2029]+/g, " "));
}

/** Escapes text as one line of a paragraph, heading or table cell in GitHub Flavored Markdown. */
export function escapeMarkdownLine(text: string): string {
  return toSingleLine(text)
    .trim()
    .replace(/[\\`*_[\]|~$]/g, "\\$&")
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;");
}

/**
 * Like `escapeMarkdownLine`, for the start of a block: also escapes list, heading and rule markers.
 */
export function escapeMarkdownBlock(text: string): string {
  return escapeMarkdownLine(text).replace(/^(\d*)([-+#=.)])/, "$1\\$2");
}

/** Escapes text for an HTML or XML element or a quoted attribute. Keeps line breaks. */
export function escapeMarkup(text: string): string {
  return escapeControlCharacters(text)
    .replaceAll("&", "&amp;")
    .replaceAll("<", "&lt;")
    .replaceAll(">", "&gt;")
    .replaceAll('"', "&quot;")
    .replaceAll("'", "&#39;");
}

function escapeCharacter(character: string): string {
  const short = JSON.stringify(character).slice(1, -1);
  if (short !== character) return short;
  return `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`;
}
