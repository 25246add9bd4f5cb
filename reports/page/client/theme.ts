// Applies the choice of the theme selector on pages that have no charts.

for (const control of document.querySelectorAll<HTMLInputElement>("[name=theme]")) {
  control.addEventListener("change", () => {
    document.documentElement.dataset.theme = control.value;
  });
}

export {};
