"use strict";

// This script packs the chosen files into one tar archive and sends it. The archive is a Blob that refers to the files, so
// it takes no memory.

const form = document.getElementById("upload");
const fields = form.elements;
const step = document.getElementById("step");
const sending = document.getElementById("sending");

let key = newKey(); // a repeated upload continues the same package, until something changes

// crypto.randomUUID does not exist on pages over plain HTTP.
function newKey() {
  return "web-" + Array.from(crypto.getRandomValues(new Uint32Array(4)), (n) => n.toString(16).padStart(8, "0")).join("");
}

// unfinished is the package that this page has opened and not committed, as {id, key, slot}. Its release has a gap until it ends.
let unfinished = null;
let isSending = false;

onFilesChosen = form.oninput = () => { key = newKey(); };

const text = new TextEncoder();

// tarHeader returns the block in front of a file: POSIX.1-2017, pax, "ustar Interchange Format".
function tarHeader(name, bytes, type) {
  const block = new Uint8Array(512);
  const put = (offset, value) => block.set(text.encode(value), offset);
  const octal = (value, digits) => value.toString(8).padStart(digits, "0") + "\0";
  put(0, name);
  put(100, octal(0o644, 7) + octal(0, 7) + octal(0, 7) + octal(bytes, 11) + octal(0, 11) + " ".repeat(8) + type);
  put(257, "ustar\x0000");
  put(148, octal(block.reduce((sum, byte) => sum + byte, 0), 6) + " ");
  return block;
}

// paxRecord returns a record that begins with its own length in bytes.
function paxRecord(name, value) {
  const rest = ` ${name}=${value}\n`;
  const bytes = text.encode(rest).length;
  let length = bytes;
  while (length !== bytes + String(length).length) length = bytes + String(length).length;
  return length + rest;
}

const maxUstar = 8 ** 11; // bytes of a file that an ustar header can count

// tar returns an archive of files. Long names, names that are not ASCII, and large files need a pax header.
function tar(files) {
  const parts = [];
  const add = (name, content, bytes, type) => parts.push(tarHeader(name, bytes, type), content, new Uint8Array(-bytes & 511));
  for (const {path, file} of files) {
    const plain = /^[ -~]{1,100}$/.test(path) && file.size < maxUstar;
    if (!plain) {
      const records = text.encode(paxRecord("path", path) + paxRecord("size", file.size));
      add("pax", records, records.length, "x");
    }
    add(plain ? path : "file", file, file.size % maxUstar, "0");
  }
  return new Blob([...parts, new Uint8Array(1024)]);
}

const call = (method, path, value) => callAPI(method, "/packages" + path, {body: JSON.stringify(value)});

// send uploads an archive and shows the progress.
async function send(path, body) {
  const [bar, label] = sending.children;
  const onProgress = ({loaded, total}) => {
    bar.value = loaded / total;
    label.textContent = `${formatSize(loaded)} of ${formatSize(total)}`;
  };
  const onSent = () => {
    bar.removeAttribute("value");
    step.textContent = "Upload finished. Extracting and storing the files…";
  };
  return callAPI("PUT", "/packages" + path, {body, onProgress, onSent});
}

// abandon discards the unfinished package, even if the page is closing. A push-only token may not do that, so the browser also
// remembers the package for the next upload with the same fields.
async function abandon() {
  if (!unfinished) return;
  const {id, slot} = unfinished;
  try {
    localStorage.setItem(slot, JSON.stringify(unfinished));
  } catch {} // the browser may forbid storage
  unfinished = null;
  key = newKey();
  const headers = {"X-Symkeep-Script": "1"};
  const response = await fetch(`/api/v1/packages/${id}/discard`, {method: "POST", headers, body: "{}", keepalive: true}).catch(() => {});
  if (response?.ok) takeAbandoned(slot);
}

// takeAbandoned removes a package from the browser's storage, and returns it.
function takeAbandoned(slot) {
  try {
    const abandoned = JSON.parse(localStorage.getItem(slot));
    localStorage.removeItem(slot);
    return abandoned;
  } catch {
    return null;
  }
}

// chooseKey continues an abandoned package if it is still open and empty.
async function chooseKey(slot) {
  if (unfinished?.key === key) return;
  await abandon();
  const abandoned = takeAbandoned(slot);
  const status = abandoned && await call("GET", "/" + abandoned.id).catch(() => null);
  if (status?.state === "open" && !status.files) key = abandoned.key;
}

addEventListener("beforeunload", (event) => { if (isSending) event.preventDefault(); });
addEventListener("pagehide", abandon);

async function upload(chosen) {
  const about = {product: fields.product.value.trim(), version: fields.version.value.trim(), comment: fields.comment.value.trim()};
  const branch = fields.branch.value.trim();
  if (branch) about.labels = {branch};
  const slot = "upload " + JSON.stringify(about);
  await chooseKey(slot);
  const open = {idempotency_key: key, ...about};
  const {package: id, state, similar_product: similar} = await call("POST", "", open);
  if (state === "open") {
    unfinished = {id, key: open.idempotency_key, slot};
    // The files of one folder are named FOLDER/PATH, all others upload/PATH.
    const folder = chosen[0].path.split("/")[0];
    const one = chosen.every(({path}) => path.startsWith(folder + "/"));
    const files = one ? chosen.map(({path, file}) => ({path: path.slice(folder.length + 1), file})) : chosen;
    const name = one ? folder.replace(/[:\\\x00-\x1f\x7f]/g, "_") : "upload";
    let added;
    try {
      added = await send(`/${id}/archives/${encodeURIComponent(name)}`, tar(files));
    } catch (error) {
      const cause = await explainLostUpload(error, chosen);
      const fileHasChanged = cause !== error;
      if (error.status === 400 || fileHasChanged) await abandon();
      if (cause instanceof NoResponse) await call("POST", "", open); // a node that refuses uploads says why
      throw cause;
    }
    if (added.files === 0) {
      await abandon();
      throw new Refusal("None of the files can be used by a debugger.\nChoose executables, libraries or debug symbols, such as .pdb, .debug, .sym or .dSYM.");
    }
    const {lacking} = await call("POST", `/${id}/commit`, {files: added.files});
    if (lacking?.length) throw new Refusal("The cluster no longer has some of the files.\nUpload them again.");
  }
  unfinished = null;
  isSending = false; // the validation continues without this page
  for (;;) {
    const status = await call("GET", `/${id}?wait=5s`);
    if (status.state !== "committed") break;
    step.textContent = `Validated ${status.checked ?? 0} of ${status.files} files.`;
  }
  step.textContent = ""; // Back may show this page again
  if (similar) return noteNewProduct(open.product, similar, id);
  location.href = "/ui/packages/" + id;
}

// noteNewProduct stays on this page, because the page of the package does not say that its product may be mistyped.
function noteNewProduct(product, similar, id) {
  const link = Object.assign(document.createElement("a"), {href: "/ui/packages/" + id, textContent: "Open the package to see its verdict."});
  step.replaceChildren(`This upload created the product "${product}", although "${similar}" exists. `, link);
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const files = chosenFiles;
  if (files.length === 0) return showFailure(new Refusal("Choose files or a directory first."));
  const button = form.querySelector("button");
  hideFailure();
  button.disabled = true;
  sending.hidden = false;
  step.textContent = "Uploading…";
  isSending = true;
  try {
    await upload(files);
  } catch (error) {
    step.textContent = "";
    showFailure(error, error instanceof NoResponse ? "The next attempt continues the same package." : "");
  }
  isSending = false;
  sending.hidden = true;
  button.disabled = false;
});
