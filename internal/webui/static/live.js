"use strict";

// This script keeps an element with an id and data-live="SECONDS" up to date, until a version without data-live arrives. It changes
// the element in place, so the focus and the selection stay. While it cannot, the page says why, and shows the element with data-lost
// if the node is not responding.

{
  const region = document.querySelector("[data-live]");
  const banner = document.getElementById("stale");
  let updated = new Date();
  let timer;
  let isRefreshing = false;

  // Opened sections and typed text belong to the visitor.
  const belongsToVisitor = (attribute, element) =>
    attribute === "open" || ["value", "checked"].includes(attribute) && element.matches("input:not([type=hidden]), textarea");

  const showStale = (error) => {
    document.body.classList.toggle("stale", Boolean(error));
    banner.hidden = !error;
    document.querySelector("[data-lost]")?.toggleAttribute("hidden", !(error instanceof NoResponse));
    const text = error ? `${error.message} This page shows the state at ${updated.toLocaleString()}. ` : "";
    if (banner.firstChild?.textContent === text) return; // screen readers would repeat it
    banner.replaceChildren(text, error instanceof LoginEnded ? loginLink("Log in again") : "");
  };

  const update = async () => {
    const {status, response: page} = await request("GET", location.href, {type: "document", timeout: 15});
    const next = status === 200 && page?.getElementById(region.id);
    if (!next) {
      const reason = page?.querySelector("main [role=alert]")?.textContent.trim();
      throw new Refusal(reason ?? `The server responded with status ${status}.`);
    }
    Idiomorph.morph(region, next, {callbacks: {beforeAttributeUpdated: (attribute, element) => !belongsToVisitor(attribute, element)}});
    document.title = page.title;
    updated = new Date();
  };

  const refresh = async () => {
    clearTimeout(timer);
    if (isRefreshing || document.hidden || !region.dataset.live) return;
    isRefreshing = true;
    const wasPaused = banner.hidden && Date.now() - updated > 1000 * region.dataset.live + 5000;
    const slow = setTimeout(() => wasPaused && showStale(new Refusal("Updates were paused, and are resuming.")), 500);
    try {
      await update();
      showStale(null);
    } catch (error) {
      showStale(error);
    }
    clearTimeout(slow);
    isRefreshing = false;
    schedule();
  };

  const schedule = () => { timer = setTimeout(refresh, 1000 * Math.min(region.dataset.live, banner.hidden ? Infinity : 3)); };

  if (region) {
    schedule();
    document.addEventListener("visibilitychange", refresh); // also after Back
  }
}
