"use strict";

// This script adds dropped folders and a progress bar to the form for crashes. The node reads each file while the next one arrives,
// so the progress of the upload is also that of the work. The result replaces the content of the page, including the form.

let busy = false;

// The address of a result lacks crash messages and groups, so this page keeps its results for Back and Forward. Each history entry
// has the key of its result. It also has a copy of a result that its address cannot bring back, for a reload or a return from another page.
const results = new Map();
const visitor = document.querySelector(".who span")?.textContent;
let shown;

function rememberResult() {
  const content = document.querySelector("main");
  const isPosted = content.querySelector("[data-address], #groups");
  const hasGroups = Boolean(content.querySelector("#groups"));
  shown = {key: Math.random(), visitor, hasGroups, title: document.title, copy: isPosted ? content.outerHTML : ""};
  results.set(shown.key, content);
}

// setEntry calls history.pushState or history.replaceState for the result that is shown.
function setEntry(method, address) {
  try {
    history[method](shown, "", address);
  } catch { // browsers limit the size of an entry
    history[method]({...shown, copy: ""}, "", address);
  }
}

function showResult(content, title) {
  document.querySelector("main").replaceWith(content);
  document.title = title;
  setChosenFiles([], "No files selected.");
  hideFailure();
}

// returnTo shows the result of a history entry, and reports whether it could.
function returnTo(entry) {
  if (entry?.copy && entry.visitor === visitor && !results.has(entry.key)) {
    results.set(entry.key, new DOMParser().parseFromString(entry.copy, "text/html").querySelector("main"));
  }
  if (!results.has(entry?.key)) return false;
  shown = entry;
  showResult(results.get(entry.key), entry.title);
  return true;
}

// A reload asks the server again, unless the address has nothing to ask for.
const navigationType = performance.getEntriesByType("navigation")[0]?.type;
const previous = history.state;
const reloadsGroups = navigationType === "reload" && previous?.hasGroups;
const isReturn = navigationType === "back_forward" || reloadsGroups;
if (!isReturn || !returnTo(previous)) {
  if (isReturn && previous?.hasGroups) showFailure(new Refusal("The browser could not keep the crash groups.\nDrop the files again."));
  rememberResult();
  setEntry("replaceState");
}
addEventListener("popstate", ({state: entry}) => {
  if (entry === null) return setEntry("replaceState"); // a link within the result
  if (entry.key !== shown.key && !returnTo(entry)) location.reload();
});

function showResponse({status, response: page, responseURL}) {
  if (new URL(responseURL).pathname !== "/ui/crashes") return location.assign(responseURL); // the file has only keys
  const content = page?.querySelector("main#content");
  if (!content?.querySelector("#crashes")) {
    const reason = content?.querySelector("[role=alert]")?.textContent;
    throw new Refusal(reason ?? `The server responded with status ${status}.\nUpload fewer files at once, or run \`symkeep symbolicate\`.`);
  }
  const address = content.querySelector("[data-address]")?.dataset.address ?? "/ui/crashes";
  showResult(content, page.title);
  rememberResult();
  setEntry("pushState", address);
  content.focus();
  scrollTo(0, 0);
}

// post sends files with the fields of a form, and shows the progress.
async function post(form, files) {
  const body = new FormData();
  for (const name of ["product", "version"]) body.append(name, form.elements[name].value);
  let bytes = 0;
  const ends = files.map(({path, file}) => {
    body.append("file", file, path);
    return bytes += file.size;
  });
  const [bar, label] = form.querySelector("#sending").children;
  const onProgress = ({loaded, total}) => {
    bar.value = loaded / total;
    const at = ends.findIndex((end) => end >= bar.value * bytes);
    label.textContent = `File ${at + 1} of ${files.length}: ${files[at].path}`;
  };
  let clock;
  const onSent = () => {
    let seconds = 0;
    bar.removeAttribute("value");
    label.textContent = "Analyzing the crashes…";
    clock = setInterval(() => { label.textContent = `Analyzing the crashes… ${++seconds} s`; }, 1000);
  };
  try {
    return await request("POST", form.action, {body, type: "document", onProgress, onSent});
  } finally {
    clearInterval(clock);
  }
}

async function analyze() {
  if (busy) return showFailure(new Refusal("The previous files are still being analyzed.\nDrop the new ones again afterwards."));
  const form = document.getElementById("crashes");
  form.closest("details")?.setAttribute("open", ""); // below a stack trace, the form with its progress bar is collapsed
  if (!chosenFiles.length) return showFailure(new Refusal("No files are selected, or the directory is empty."));
  const isRules = ({file}) => file.name.toLowerCase() === "symkeep-rules.txt"; // they apply to the files after them
  const files = [...chosenFiles].sort((a, b) => isRules(b) - isRules(a) || (a.path < b.path ? -1 : 1));
  const sending = form.querySelector("#sending");
  const setBusy = (value) => {
    busy = form.querySelector("button").disabled = value;
    sending.hidden = !value;
  };
  hideFailure();
  setBusy(true);
  sending.scrollIntoView({block: "nearest"});
  try {
    await checkLogin(); // before a large upload
    showResponse(await post(form, files));
  } catch (error) {
    const hasResult = document.querySelector("#stacks, #groups");
    showFailure(await explainLostUpload(error, files), "Nothing was analyzed" + (hasResult ? ", so this page still shows the previous crash." : "."));
  }
  setBusy(false);
}

onFilesChosen = (wasDropped) => wasDropped && analyze();

document.addEventListener("submit", (event) => {
  if (event.target.id !== "crashes") return;
  event.preventDefault();
  analyze();
});
