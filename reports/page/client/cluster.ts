// The script of the cluster's page. Its server, in bench/live/cluster/, renders and escapes all
// markup. The script polls for it while the page is visible, and sends the typed key.

/** The markup of elements, by their ids. */
type PageParts = Readonly<Record<string, string>>;

interface PageUpdate {
  readonly title: string;
  readonly parts: PageParts;
  /** Identifies the drawing of the ring, which is among the parts only if it has changed. */
  readonly ring: string;
  /** Changes when the replicas of a key are likely to have changed. */
  readonly phase: string;
}

/** At one second, the browser and five nodes would take over 2 % of a machine with two cores. */
const POLL_INTERVAL_MS = 2000;
const RESPONSE_TIMEOUT_MS = 10_000;
const TYPING_PAUSE_MS = 250;

const findElement = (id: string) => document.getElementById(id)!;
const readField = (id: string) => (findElement(id) as HTMLInputElement | null)?.value ?? "";

const linked = new URLSearchParams(location.search);
const shownParts = new Map<string, string>();
let shown: (PageUpdate & { readonly time: string }) | undefined;
let lookup = new AbortController();
let typingTimer: number | undefined;

/** Unchanged parts are left alone, so that they keep their selection and cost no layout. */
function showParts(parts: PageParts): void {
  for (const [id, markup] of Object.entries(parts)) {
    if (shownParts.get(id) === markup) continue;
    shownParts.set(id, markup);
    const element = findElement(id);
    const scrollLeft = element.querySelector(".scroll")?.scrollLeft ?? 0;
    element.innerHTML = markup;
    if (scrollLeft > 0) element.querySelector(".scroll")?.scrollTo(scrollLeft, 0);
  }
}

async function fetchJson<Body>(url: string, init: RequestInit): Promise<Body> {
  const response = await fetch(url, init);
  if (!response.ok) throw new Error((await response.text()).trim());
  return response.json();
}

async function updateView(): Promise<void> {
  const keyspace = readField("keyspace") || (linked.get("keyspace") ?? "");
  const query = new URLSearchParams({ keyspace, ring: shown?.ring ?? "" });
  const signal = AbortSignal.timeout(RESPONSE_TIMEOUT_MS);
  const update = await fetchJson<PageUpdate>(`view.json?${query}`, { signal });
  const hasChanged = update.ring !== shown?.ring || update.phase !== shown.phase;
  shown = { ...update, time: new Date().toLocaleTimeString() };
  document.title = update.title;
  showParts(update.parts);
  findElement("keyspace").hidden = findElement("keyspace").children.length < 2;
  if (hasChanged) void lookUpKey();
}

async function poll(): Promise<void> {
  let problem = "";
  try {
    // The title of a hidden page stays visible in its tab, and must not show an old state.
    if (document.hidden) document.title = "ringbench cluster";
    else await updateView();
  } catch (error) {
    const age = shown ? ` What you see is from ${shown.time}.` : "";
    problem = `The server of this page is not responding (${(error as Error).message}).${age}`;
    document.title = "no connection";
  }
  findElement("note").textContent = problem;
  document.body.classList.toggle("stale", problem !== "" || document.hidden);
  setTimeout(poll, POLL_INTERVAL_MS);
}

async function lookUpKey(): Promise<void> {
  clearTimeout(typingTimer);
  lookup.abort();
  lookup = new AbortController();
  const { signal } = lookup;
  const key = readField("key");
  const token = readField("token").trim();
  const query = new URLSearchParams({ key });
  if (!findElement("keyspace").hidden) query.set("keyspace", readField("keyspace"));
  history.replaceState(null, "", key === "" ? location.pathname : `?${query}`);
  findElement("lookup").hidden = key === "";
  if (key === "") return showParts({ mark: "" });
  try {
    const headers: HeadersInit = token === "" ? {} : { authorization: `Bearer ${token}` };
    showParts(await fetchJson<PageParts>(`key.json?${query}`, { headers, signal }));
    showParts({ looked: `As of ${new Date().toLocaleTimeString()}. Press Enter to look again.` });
  } catch (error) {
    if (signal.aborted) return;
    showParts({ mark: "", replicas: "", looked: "" });
    findElement("replicas").textContent = `The lookup failed: ${(error as Error).message}`;
    shownParts.delete("replicas");
  }
}

(findElement("key") as HTMLInputElement).value = linked.get("key") ?? "";
findElement("key").addEventListener("input", () => {
  // The replicas of the previous key must not appear to be those of the new one.
  lookup.abort();
  showParts({ mark: "", replicas: "<p>Looking up the key…</p>", looked: "" });
  clearTimeout(typingTimer);
  typingTimer = setTimeout(lookUpKey, TYPING_PAUSE_MS);
});
document.querySelector("form")!.addEventListener("submit", (event) => {
  event.preventDefault();
  void lookUpKey();
});
void poll();

export {};
