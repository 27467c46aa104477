"use strict";

// This script sends the requests of all other scripts, and shows their errors at the top of the window.

// A Refusal is an error whose message is meant for the visitor. Text between backticks is code.
class Refusal extends Error {}

class LoginEnded extends Refusal {
  message = "Your login has ended.";
}

class NoResponse extends Refusal {
  message = "This node is not responding.";
}

// request returns the finished XMLHttpRequest, because fetch cannot report the progress of an upload. It throws LoginEnded or
// NoResponse, and leaves any other status to the caller. timeout is in seconds.
function request(method, url, {body, type = "", timeout = 0, onProgress, onSent} = {}) {
  return new Promise((resolve, reject) => {
    const xhr = new XMLHttpRequest();
    xhr.open(method, url);
    xhr.setRequestHeader("X-Symkeep-Script", "1");
    xhr.responseType = type;
    xhr.timeout = 1000 * timeout;
    xhr.upload.onprogress = onProgress;
    xhr.upload.onload = onSent;
    xhr.onload = () => xhr.status === 401 ? reject(new LoginEnded()) : resolve(xhr);
    xhr.onerror = xhr.ontimeout = xhr.onabort = () => reject(new NoResponse());
    xhr.send(body);
  });
}

// callAPI returns the JSON of a successful response, and otherwise throws a Refusal with the status.
async function callAPI(method, path, options) {
  const {status, response} = await request(method, "/api/v1" + path, {...options, type: "json"});
  if (status === 200 && response) return response;
  throw Object.assign(new Refusal(response?.error ? twoLines(response.error) : `The server responded with status ${status}.`), {status});
}

// twoLines returns what happened and, on its own line, what to do. It leaves out the name of the archive that a script has built.
function twoLines({message, text = message, cause = text, remedy}) {
  return remedy ? `${sentence(cause)}\n${sentence(remedy.page ?? remedy.text)}` : cause;
}

// checkLogin throws if a form could not be sent now.
const checkLogin = () => request("GET", "/api/v1/whoami", {timeout: 20});

// loginLink returns a link to the login, which leads back to this page.
function loginLink(textContent, target = "") {
  const href = "/ui/login?" + new URLSearchParams({next: location.pathname + location.search});
  return Object.assign(document.createElement("a"), {href, textContent, target});
}

// sentence converts a text, which may start in lower case.
function sentence(text) {
  return text.replace(/^[a-z]+ /, (word) => word[0].toUpperCase() + word.slice(1)).replace(/\.?$/, ".");
}

// prose returns the nodes for a message.
function prose(message) {
  return sentence(message).split(/`([^`]+)`/).map((textContent, i) => i % 2 ? Object.assign(document.createElement("code"), {textContent}) : textContent);
}

// showFailure explains an error. consequence is an optional sentence about what has not happened.
function showFailure(error, consequence = "") {
  const failure = document.getElementById("failure");
  failure.replaceChildren(...prose(error.message), ` ${consequence} `);
  if (error instanceof LoginEnded) failure.append(loginLink("Log in in a new tab", "_blank"), ", and then try again here.");
  if (error instanceof NoResponse) failure.append("Try again when it is back.");
  failure.hidden = false;
}

function hideFailure() {
  document.getElementById("failure").hidden = true;
}

// afterLoginCheck postpones the default action of an event until checkLogin has passed. repeat must dispatch the event again.
let isChecking = false;
let isRepeating = false;
async function afterLoginCheck(event, repeat, consequence) {
  if (event.defaultPrevented || isRepeating) return;
  event.preventDefault();
  if (isChecking) return; // a double click
  isChecking = true;
  try {
    await checkLogin();
    hideFailure();
    isRepeating = true;
    repeat();
  } catch (error) {
    showFailure(error, consequence);
  }
  isChecking = isRepeating = false;
}

// The input of a form would be lost on the way to the login or to the browser's error page.
addEventListener("submit", (event) => {
  const {target: form, submitter} = event;
  const isPost = (submitter?.formMethod || form.method) === "post";
  if (isPost && !("noLogin" in form.dataset)) afterLoginCheck(event, () => form.requestSubmit(submitter), "Nothing was sent.");
});

// The download of a package would make the browser ask for a password.
addEventListener("click", (event) => {
  const link = event.target.closest('a[href^="/api/v1/packages/"]');
  if (link) afterLoginCheck(event, () => link.click(), "Nothing was downloaded.");
});
