"use strict";

// This script shows one panel of the Connect page at a time. The URL fragment selects the panel, so links to a panel or to
// anything inside it keep working, and so does the Back button. Without JavaScript, all panels are visible.

const tabs = Array.from(document.querySelectorAll(".panel-tabs a"));
const panelOf = (hash) => document.getElementById(hash.slice(1))?.closest(".panel");

function showPanel(selected) {
  for (const tab of tabs) {
    const panel = panelOf(tab.hash);
    panel.hidden = panel !== selected;
    tab.ariaCurrent = panel === selected ? "true" : null;
  }
}

// Without a fragment, the page opens on the visitor's operating system.
const system = /Macintosh/.test(navigator.userAgent) ? "macOS" : /Linux/.test(navigator.userAgent) ? "Linux" : "Windows";
const firstTab = tabs.find((tab) => tab.textContent.includes(system)) ?? tabs[0];

function followFragment() {
  const panel = panelOf(location.hash || firstTab.hash);
  if (!panel) return;
  showPanel(panel);
  document.getElementById(location.hash.slice(1))?.scrollIntoView();
}

showPanel(panelOf(firstTab.hash));
followFragment();
addEventListener("hashchange", followFragment);
