"use strict";

// This script shows at most one panel of the Connect page. The URL fragment selects the panel, so links to a panel or to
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

function followFragment() {
  const panel = panelOf(location.hash);
  if (!panel) return;
  showPanel(panel);
  document.getElementById(location.hash.slice(1))?.scrollIntoView();
}

showPanel(null);
followFragment();
addEventListener("hashchange", followFragment);
