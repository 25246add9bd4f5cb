// Renders the result of `findDriverShare` below the value in a cell.

import { formatDriverShare } from "../../text/driver-share-text.ts";
import { html, type Markup } from "./markup.ts";

export function renderDriverShare(share: number | undefined): Markup | undefined {
  if (share === undefined) return undefined;
  return html`<span class="driver">${formatDriverShare(share)}</span>`;
}
