// The script of every page of a site. It adds filters to the tables, and stores the selection in
// the URL fragment. Without JavaScript, the tables show all rows.

/** Returns a cell's filter values: its bold names if it has any, otherwise its first text node. */
function getFilterValues(cell: HTMLTableCellElement): string[] {
  const names = [...cell.querySelectorAll("b")];
  const parts = names.length > 0 ? names : [cell.firstChild];
  return parts.flatMap((part) => part?.textContent?.trim() || []);
}

function createSelect(title: string, values: readonly string[]): HTMLSelectElement {
  const select = document.createElement("select");
  select.name = title.toLowerCase();
  const sorted = [...new Set(values)].sort(new Intl.Collator("en", { numeric: true }).compare);
  select.append(new Option("all", ""), ...sorted.map((value) => new Option(value, value)));
  return select;
}

function addFilters(table: HTMLTableElement): void {
  const rows = [...table.tBodies[0]!.rows];
  const form = document.createElement("form");
  form.className = "filters";
  const filters = [...table.querySelectorAll<HTMLTableCellElement>("th.filter")].map((head) => {
    const values = rows.map((row) => getFilterValues(row.cells[head.cellIndex]!));
    const select = createSelect(head.textContent!, values.flat());
    const label = document.createElement("label");
    label.append(head.textContent!, select);
    form.append(label);
    return { select, values };
  });
  const count = form.appendChild(document.createElement("output"));
  const applyFilters = (): void => {
    const chosen = new URLSearchParams(location.hash.slice(1));
    for (const { select } of filters) {
      const value = chosen.get(select.name) ?? "";
      // A link may select a value that this page does not have. Add it, so that no rows match.
      if (![...select.options].some((option) => option.value === value))
        select.add(new Option(value));
      select.value = value;
    }
    for (const [i, row] of rows.entries()) {
      row.hidden = filters.some(({ select, values }) => {
        return select.value !== "" && !values[i]!.includes(select.value);
      });
    }
    count.value = `${rows.filter((row) => !row.hidden).length} of ${rows.length}`;
    for (const link of document.querySelectorAll<HTMLAnchorElement>("a.more")) {
      link.hash = location.hash;
    }
  };
  form.addEventListener("change", () => {
    const chosen = filters.flatMap(({ select }) =>
      select.value ? [[select.name, select.value]] : [],
    );
    location.hash = new URLSearchParams(chosen).toString();
  });
  addEventListener("hashchange", applyFilters);
  table.before(form);
  applyFilters();
}

for (const table of document.querySelectorAll<HTMLTableElement>("table.list")) addFilters(table);

export {};
