"use strict";

// On a page with several forms, submitting one would discard what was typed into the others, so this script asks first. Such a form has
// data-unsaved="its name". It also has data-refused if the server has sent its input back without saving it.
{
  const isEdited = (field) => {
    if (field.type === "checkbox") return field.checked !== field.defaultChecked;
    if (field.options) return field.selectedIndex !== Math.max(0, [...field.options].findIndex((option) => option.defaultSelected));
    return field.matches("input") && field.value !== field.defaultValue;
  };
  const hasChanges = (form) => "refused" in form.dataset || [...form.elements].some(isEdited);

  const askBeforeLeaving = (event, ownForm) => {
    const names = [...document.querySelectorAll("form[data-unsaved]")].filter((form) => form !== ownForm && hasChanges(form)).map((form) => form.dataset.unsaved);
    if (names.length > 0 && !confirm(`You have not saved ${names.join(" and ")}. Discard those changes and continue?`)) event.preventDefault();
  };

  document.addEventListener("submit", (event) => {
    if (!event.defaultPrevented && !isRepeating) askBeforeLeaving(event, event.target); // requests.js repeats it after the login check
  });
  document.addEventListener("click", (event) => {
    if (event.target.closest("td a")) askBeforeLeaving(event, null);
  });
}
