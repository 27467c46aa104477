"use strict";

// Describes the token that the form will create, and disables the fields that do not apply to its role.
const tokenForm = document.getElementById("new-token");

function describeLifetime(field) {
  const text = field.value.trim();
  if (text === "") return "It never expires.";
  const days = Number(text);
  const expiry = new Date(Date.now() + days * 24 * 60 * 60 * 1000);
  if (!field.validity.valid || days < 1 || isNaN(expiry)) return "Enter its lifetime as a number of days.";
  return `It expires on ${expiry.toISOString().slice(0, 10)}.`;
}

function describeToken() {
  const fields = tokenForm.elements;
  const role = fields.role.selectedOptions[0].dataset;
  fields.products.disabled = !("products" in role);
  fields.sources.disabled = role.sources !== "";
  if (fields.sources.disabled) fields.sources.selectedIndex = 0;
  const typed = fields.products.disabled ? "" : fields.products.value.trim();
  const isScoped = typed !== "" && typed.toLowerCase() !== "all";
  document.getElementById("token-summary").textContent = [
    `This creates ${fields.role.value === "operator" ? "an" : "a"} ${fields.role.value} token.`,
    role.can.replace("PRODUCTS", () => isScoped ? typed : "all products"),
    role.sources || fields.sources.selectedOptions[0].dataset.text,
    isScoped ? role.scoped : "",
    describeLifetime(fields.days),
  ].filter(Boolean).join(" ");
}

tokenForm.addEventListener("input", describeToken);
tokenForm.addEventListener("change", describeToken);
addEventListener("pageshow", describeToken); // after the browser has restored the fields
describeToken();
