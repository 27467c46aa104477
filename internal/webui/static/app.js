"use strict";

// A page with a notice or with stacks may be the answer to a form. With its own address, a reload does not send the form again.
const notice = document.querySelector("[data-address]");
if (notice) history.replaceState(null, "", notice.dataset.address + location.hash);

// After Back, the browser restores what was typed into a filter, although the page shows the result for its address. Forms with a
// revision are no filters.
addEventListener("pageshow", ({persisted}) => {
  if (!persisted && performance.getEntriesByType("navigation")[0]?.type !== "back_forward") return;
  for (const form of document.querySelectorAll("form[action]:not([method])")) {
    if (!form.elements.revision) form.reset();
  }
});

// A form with data-once ignores further clicks while it waits for the response, because the browser would discard the first response.
// It can be sent again after an edit, in case the visitor has stopped the request.
const sentForms = new Set();
addEventListener("submit", (event) => { if (sentForms.has(event.target)) event.preventDefault(); }, {capture: true});
addEventListener("submit", (event) => { // after the login check in requests.js, which submits the form again
  if (!event.defaultPrevented && event.target.matches("[data-once]")) sentForms.add(event.target);
});
document.addEventListener("input", (event) => sentForms.delete(event.target.form));
addEventListener("pageshow", () => sentForms.clear());

// A button with data-copy="ID" copies the text of that element.
document.addEventListener("click", async (event) => {
  const button = event.target.closest("[data-copy]");
  if (!button) return;
  const source = document.getElementById(button.dataset.copy);
  try {
    await navigator.clipboard.writeText(source.textContent);
  } catch { // pages over plain HTTP have no clipboard
    getSelection().selectAllChildren(source);
    if (!document.execCommand("copy")) return;
  }
  const label = button.dataset.label ??= button.textContent; // a second click finds "Copied"
  button.textContent = "Copied";
  setTimeout(() => { button.textContent = label; }, 1500);
});

// The Export menu closes after a click anywhere else, or when Escape is pressed.
const closeExportMenu = () => document.querySelector(".export[open]")?.removeAttribute("open");
document.addEventListener("click", (event) => { if (!event.target.closest(".export")) closeExportMenu(); });
document.addEventListener("keydown", (event) => { if (event.key === "Escape") closeExportMenu(); });

// On narrow screens, the manual's navigation is above the text, so it starts collapsed.
for (const details of document.querySelectorAll("[data-collapse-below]")) {
  details.open = matchMedia(`(width > ${details.dataset.collapseBelow})`).matches;
}

// Scroll the manual's sidebar to the current page if that is near the end of the list.
const currentPage = document.querySelector(".sidebar [aria-current]");
if (currentPage?.getBoundingClientRect().bottom > innerHeight) {
  currentPage.closest(".sidebar").scrollTop = currentPage.offsetTop - innerHeight / 2;
}

// The search field suggests names of files.
const search = document.querySelector("[list=names]");
search?.addEventListener("input", async () => {
  const begin = search.value.trim();
  if (begin.length < 2 || /[/\\\s]/.test(begin)) return;
  const {names = []} = await callAPI("GET", "/modules?" + new URLSearchParams({prefix: begin, limit: 10})).catch(() => ({})); // they are optional
  if (begin !== search.value.trim()) return;
  search.list.replaceChildren(...names.map((name) => {
    const option = document.createElement("option");
    option.value = name;
    return option;
  }));
});

// The / key moves the focus to the search field.
document.addEventListener("keydown", (event) => {
  const isTyping = event.target.closest("input, textarea, select");
  if (event.key !== "/" || isTyping || event.ctrlKey || event.metaKey || event.altKey || !search) return;
  event.preventDefault();
  search.focus();
});
