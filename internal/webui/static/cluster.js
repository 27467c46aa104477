"use strict";

// Shared links may point to sections that have moved from the Cluster page to other pages.
{
  const moved = {"#backup": "/ui/backups", "#settings": "/ui/settings", "#upstreams": "/ui/settings#upstream-servers"};
  const follow = () => { if (moved[location.hash]) location.replace(moved[location.hash]); };
  addEventListener("hashchange", follow);
  follow();
}
