/** Joins the lines of prose that the terminal has wrapped with an indent. */
export function unwrap(text: string): string {
  return text.replace(/\n +/g, " ");
}
