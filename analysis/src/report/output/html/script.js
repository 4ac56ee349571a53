"use strict";
// The factors that make the amounts in a column of labels comparable.
const UNITS = { ns: 1e-9, µs: 1e-6, ms: 1e-3, min: 60, KiB: 2 ** 10, MiB: 2 ** 20, GiB: 2 ** 30 };
const AMOUNT = /((?:[−+]|^-)?\d+(?:,\d{3}(?!\d))*(?:\.\d+)?)(?:\s?(ns|µs|ms|s|min|[KMG]?i?B)\b)?/g;
const words = new Intl.Collator("en");

/**
 * Splits a label into texts and numbers, which alternate.
 * @param {string} label
 * @returns {(string | number)[]}
 */
const parts = (label) => {
  const found = [];
  let end = 0;
  for (const { 0: amount, 1: digits, 2: unit, index } of label.matchAll(AMOUNT)) {
    const value = Number(digits.replace("−", "-").replaceAll(",", ""));
    found.push(label.slice(end, index), value * (UNITS[unit] ?? 1));
    end = index + amount.length;
  }
  return [...found, label.slice(end)];
};

/**
 * Orders two lists of parts by the first that differs.
 * @param {(string | number)[]} one
 * @param {(string | number)[]} other
 * @returns {number}
 */
const compareParts = (one, other) => {
  for (const [at, a] of one.slice(0, other.length).entries()) {
    const b = other[at];
    // Two infinities are equal, and their difference is no number.
    const order = typeof a === "number" ? (a > b) - (a < b) : words.compare(a, b);
    if (order !== 0) return order;
  }
  return one.length - other.length;
};

// Heads of tables become buttons that sort their rows: upwards, downwards, as they were.
// What is not known stays at the end.
for (const table of document.querySelectorAll("table.sortable")) {
  const body = table.tBodies[0];
  const written = [...body.rows];
  const heads = [...table.tHead.rows[0].cells];

  const sorted = (at, sign) => {
    const numbers = heads[at].classList.contains("number");
    const key = (row) => {
      const cell = row.cells[at];
      if (cell.classList.contains("unknown")) return undefined;
      if (!numbers) return parts(cell.dataset.value ?? cell.textContent);
      return cell.dataset.value === undefined ? undefined : [Number(cell.dataset.value)];
    };
    const keys = new Map(written.map((row) => [row, key(row)]));
    return [...written].sort((one, other) => {
      const [a, b] = [keys.get(one), keys.get(other)];
      if (a === undefined || b === undefined) return (a === undefined) - (b === undefined);
      return sign * compareParts(a, b);
    });
  };

  const turn = (head, at) => {
    const next = { ascending: "descending", descending: null }[head.ariaSort ?? ""];
    const order = next === undefined ? "ascending" : next;
    heads.forEach((other) => other.removeAttribute("aria-sort"));
    if (order !== null) head.setAttribute("aria-sort", order);
    body.append(...(order === null ? written : sorted(at, order === "ascending" ? 1 : -1)));
  };

  heads.forEach((head, at) => {
    const button = document.createElement("button");
    button.type = "button";
    button.append(...head.childNodes);
    button.addEventListener("click", () => turn(head, at));
    head.append(button);
  });
}

/** @param {HTMLElement} box */
const overflowOf = (box) => (box.querySelector("table:has(tbody th)")?.offsetWidth ?? 0) - box.clientWidth;

/**
 * Returns the widths that keep the names of the rows in sight. The box gets so much room behind its
 * table that scrolling also ends where a column begins.
 * @param {HTMLElement} box
 * @param {number} overflow
 */
const fixedWidths = (box, overflow) => {
  const [fixed, ...widths] = [...box.querySelector("table").tHead.rows[0].cells].map(
    (head) => head.getBoundingClientRect().width,
  );
  const lastStop = widths.reduce((stop, width) => (stop < overflow ? stop + width : stop), 0);
  return [fixed, Math.ceil(lastStop) + box.clientWidth];
};

// Each step measures all boxes before it changes one, because a measurement after a change lays
// out the whole page again.
const boxes = [...document.querySelectorAll(".scroll")];
const measure = () => {
  const wide = boxes
    .map((box) => [box, overflowOf(box)])
    .filter(([box, overflow]) => box.classList.toggle("fixed-column", overflow > 1));
  for (const [box, fixed, scrolled] of wide.map(([box, overflow]) => [box, ...fixedWidths(box, overflow)])) {
    box.style.setProperty("--fixed-width", `${fixed}px`);
    box.style.setProperty("--scroll-width", `${scrolled}px`);
  }
  // Only what scrolls is a stop for the keyboard and has a hint.
  for (const [box, scrolls] of boxes.map((box) => [box, box.scrollWidth > box.clientWidth + 1])) {
    box.classList.toggle("scrolls", scrolls);
    if (scrolls) box.tabIndex = 0;
    else if (box !== document.activeElement) box.removeAttribute("tabindex");
  }
};
if (typeof ResizeObserver === "function") {
  document.documentElement.classList.add("measured");
  const observer = new ResizeObserver(measure);
  // The arrow of a sorted column may widen its table.
  document.querySelectorAll(".scroll, table").forEach((box) => observer.observe(box));
}
