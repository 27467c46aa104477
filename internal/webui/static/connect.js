"use strict";

// This script opens the collapsed section that the URL's fragment points to. Not all browsers do that, and none opens the section itself.

function followFragment() {
  const target = document.getElementById(location.hash.slice(1));
  target?.closest("details")?.setAttribute("open", "");
  target?.scrollIntoView();
}

followFragment();
addEventListener("hashchange", followFragment);
