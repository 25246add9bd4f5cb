// Finds a valid name in any letter case, and suggests the closest one for a mistyped name.

/** Quotes user input on one line, truncated to 60 characters. */
export function quoteInput(text: string): string {
  const shortened = text.length > 60 ? `${text.slice(0, 57)}...` : text;
  return JSON.stringify(shortened);
}

/** Returns the name that differs from `text` at most in letter case, or else `text`. */
export function normaliseName(text: string, names: readonly string[]): string {
  if (names.includes(text)) return text;
  return names.find((name) => name.toLowerCase() === text.toLowerCase()) ?? text;
}

/** Up to this many candidates are listed when none is similar. */
const LISTED_MAX = 9;

/** Formats a one-line error about an unknown name, with a suggestion from `suggestNames`. */
export function describeUnknownName(
  label: string,
  name: string,
  candidates: readonly string[],
  listCommand?: string,
): string {
  return `unknown ${label} ${quoteInput(name)}; ${suggestNames(name, candidates, listCommand)}`;
}

/**
 * Suggests alternatives to an unknown name: the closest candidate if it is similar, otherwise all
 * candidates if there are few, otherwise the command that lists them (`listCommand`).
 */
export function suggestNames(
  name: string,
  candidates: readonly string[],
  listCommand?: string,
): string {
  const near = findNearest(name, candidates);
  if (near === undefined) return "there are no valid values";
  if (isNear(name.toLowerCase(), near.toLowerCase())) return `did you mean ${quoteInput(near)}?`;
  if (candidates.length === 1) return `expected ${near}`;
  if (candidates.length <= LISTED_MAX) return `expected one of ${candidates.join(", ")}`;
  return listCommand === undefined
    ? "no similar name exists"
    : `run \`${listCommand}\` to list the valid names`;
}

/**
 * Returns the candidate with the smallest edit distance to `name`, ignoring case; the first one
 * wins a tie. If any candidates start with `name`, only those are considered.
 */
function findNearest(name: string, candidates: readonly string[]): string | undefined {
  // Truncate to bound the work; every valid name is shorter than this.
  const wanted = name.slice(0, 200).toLowerCase();
  const prefixMatches = candidates.filter((each) => each.toLowerCase().startsWith(wanted));
  let best: string | undefined;
  let bestDistance = Number.POSITIVE_INFINITY;
  for (const candidate of prefixMatches.length > 0 ? prefixMatches : candidates) {
    const distance = computeEditDistance(wanted, candidate.toLowerCase());
    if (distance < bestDistance) {
      best = candidate;
      bestDistance = distance;
    }
  }
  return best;
}

/** Returns whether the difference could be a typo, an incomplete word or a missing word. */
function isNear(given: string, known: string): boolean {
  // Leading dashes are common to all flags, so they do not count as similarity.
  const [name, candidate] = [given, known].map((each) => each.replace(/^-+/, "")) as [
    string,
    string,
  ];
  const distance = computeEditDistance(name.slice(0, 200), candidate);
  // One or two letters occur in many names by chance: "num" is not a misspelled "n".
  if (candidate.length <= 2 && name.length > 2) return distance <= 1;
  if (name.length > 1 && (candidate.includes(name) || name.includes(candidate))) return true;
  const longer = Math.min(200, Math.max(name.length, candidate.length));
  return distance <= Math.max(2, longer / 3) && distance < 0.7 * longer;
}

/**
 * Computes a Levenshtein distance in which insertions and deletions cost 1 and substitutions cost
 * 1.5, so that an abbreviation ranks closer than a name with as many wrong letters.
 */
function computeEditDistance(a: string, b: string): number {
  let previous = Array.from({ length: b.length + 1 }, (_, column) => column);
  for (let row = 1; row <= a.length; row++) {
    const current = [row];
    for (let column = 1; column <= b.length; column++) {
      const substituted = previous[column - 1]! + (a[row - 1] === b[column - 1] ? 0 : 1.5);
      current.push(Math.min(substituted, previous[column]! + 1, current[column - 1]! + 1));
    }
    previous = current;
  }
  return previous[b.length]!;
}
