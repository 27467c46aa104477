"use strict";

// This script lets the visitor choose or drop files on the Upload and Crashes pages.

// chosenFiles is the current selection, as a list of {path, file}.
let chosenFiles = [];

// onFilesChosen(wasDropped) is set by the page's script.
let onFilesChosen = () => {};

function formatSize(bytes) {
  let unit = "";
  for (const next of ["K", "M", "G", "T"]) {
    if (bytes < 1000) break;
    bytes /= 1024;
    unit = next;
  }
  return `${unit && bytes < 10 ? bytes.toFixed(1) : Math.round(bytes)} ${unit && unit + "i"}B`;
}

function setChosenFiles(files, description) {
  chosenFiles = files;
  document.getElementById("chosen").textContent = description;
}

function chooseFiles(files, wasDropped) {
  const names = files.length === 1 ? files[0].path : `${files.length} files`;
  const bytes = files.reduce((sum, {file}) => sum + file.size, 0);
  setChosenFiles(files, files.length ? `${names}, ${formatSize(bytes)}` : "The directory is empty.");
  hideFailure();
  onFilesChosen(wasDropped);
}

// takeFiles moves the files out of a picker. Otherwise the browser would not report it if the visitor corrects them and chooses them again.
function takeFiles(input) {
  const files = Array.from(input.files, (file) => ({path: file.webkitRelativePath || file.name, file}));
  input.value = "";
  chooseFiles(files, false);
}

// explainLostUpload returns the real error if an upload got no response because a file has changed. Browsers report both the same way.
async function explainLostUpload(error, files) {
  if (!(error instanceof NoResponse)) return error;
  for (const {path, file} of files) {
    const isReadable = await file.slice(0, 1).arrayBuffer().then(() => true, () => false);
    if (!isReadable) return new Refusal(`The file \`${path}\` has changed since you chose it. Choose the files again.`);
  }
  return error;
}

// droppedFiles returns the files of a drop, including those in its directories.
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

addEventListener("change", ({target}) => { if (target.type === "file") takeFiles(target); });

// The visitor may have been faster than this script.
for (const input of document.querySelectorAll("[type=file]")) {
  if (input.files.length) takeFiles(input);
}

for (const type of ["dragover", "dragleave", "drop"]) {
  addEventListener(type, (event) => {
    const hasFiles = event.dataTransfer.types.includes("Files");
    if (hasFiles) event.preventDefault(); // otherwise the browser opens what is dropped
    document.querySelector(".drop-zone")?.classList.toggle("active", hasFiles && type === "dragover");
  });
}

addEventListener("drop", async (event) => {
  if (!event.dataTransfer.types.includes("Files") || !document.getElementById("chosen")) return;
  setChosenFiles([], "Reading the files…");
  try {
    chooseFiles(await droppedFiles(event), true);
  } catch (error) {
    setChosenFiles([], "No files selected.");
    showFailure(new Refusal(`A file could not be read: ${error.message}`));
  }
});
