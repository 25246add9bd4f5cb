// Helpers of the scripts that draw explanations. Text from a result is only ever set as text.

export function appendElement<Tag extends keyof HTMLElementTagNameMap>(
  parent: Element,
  tag: Tag,
  className = "",
  text = "",
): HTMLElementTagNameMap[Tag] {
  const element = parent.appendChild(document.createElement(tag));
  element.className = className;
  element.textContent = text;
  return element;
}

/** Returns the data that an element carries in its JSON element. */
export function readEmbeddedData<Data>(host: Element): Data {
  return JSON.parse(host.querySelector("script")!.textContent);
}

export function formatShare(part: number, whole: number): string {
  return `${(whole > 0 ? (100 * part) / whole : 0).toFixed(1)} %`;
}
