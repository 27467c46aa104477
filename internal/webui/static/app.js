"use strict";

// A page with a notice or with stacks may be the answer to a form. With its own address, a reload does not send the form again.
const notice = document.querySelector("[data-address]");
if (notice) history.replaceState(null, "", notice.dataset.address + location.hash);

// The script replaces an element with an id and data-live="SECONDS" by its latest version every SECONDS seconds. If the node does
// not answer, it shows the element with data-lost. A version without data-live is the last one. If the element has
// data-reload, the script then reloads the whole page.
for (const region of document.querySelectorAll("[data-live]")) {
  const lost = document.querySelector("[data-lost]");
  const refresh = async () => {
    const current = document.getElementById(region.id);
    if (!current.dataset.live || document.hidden || current.contains(document.activeElement)) return;
    try {
      const answer = await fetch(location.href, {signal: AbortSignal.timeout(10000)});
      const page = new DOMParser().parseFromString(await answer.text(), "text/html");
      const next = page.getElementById(region.id);
      if (!answer.ok || !next) throw new Error(answer.statusText);
      if (!next.dataset.live && "reload" in current.dataset) return location.reload();
      current.replaceWith(next);
      if (lost) lost.hidden = true;
    } catch {
      if (lost) lost.hidden = false;
    }
  };
  setInterval(refresh, 1000 * region.dataset.live);
}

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
  const label = button.textContent;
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
  const answer = await fetch("/api/v1/modules?" + new URLSearchParams({prefix: begin, limit: 10}));
  if (!answer.ok || begin !== search.value.trim()) return;
  const {names} = await answer.json();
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

// Highlight the drop zone while files are dragged over the page.
for (const type of ["dragover", "dragleave", "drop"]) {
  addEventListener(type, (event) => {
    const active = type === "dragover" && event.dataTransfer.types.includes("Files");
    document.querySelector(".drop-zone")?.classList.toggle("active", active);
  });
}

// droppedFiles returns the files of a drop with their paths, for the scripts of the pages Upload and Crashes.
async function droppedFiles(event) {
  const entries = Array.from(event.dataTransfer.items, (item) => item.webkitGetAsEntry()).filter(Boolean);
  const found = entries.length ? [] : Array.from(event.dataTransfer.files, (file) => ({path: file.name, file}));
  for (const entry of entries) await collect(entry, "", found);
  return found;
}

// collect adds the files in a folder that was dropped, or the file.
async function collect(entry, folder, found) {
  const path = folder + entry.name;
  if (entry.isFile) {
    found.push({path, file: await new Promise((done, fail) => entry.file(done, fail))});
    return;
  }
  const reader = entry.createReader();
  for (;;) {
    const some = await new Promise((done, fail) => reader.readEntries(done, fail)); // at most 100 of them
    if (some.length === 0) return;
    await Promise.all(some.map((each) => collect(each, path + "/", found)));
  }
}
