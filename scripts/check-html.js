"use strict";
// The functions that check-html.py calls in a page. Most of them return a list of mistakes.
({
  // Checks headings, links, tables and other elements.
  structure() {
    const wrong = [];
    const all = (selector) => [...document.querySelectorAll(selector)];
    const levels = all("h1, h2, h3, h4, h5, h6").map((h) => [Number(h.tagName[1]), h.textContent]);
    if (levels.filter(([level]) => level === 1).length !== 1) wrong.push("not one h1");
    levels.reduce((above, [level, text]) => {
      if (level > above + 1) wrong.push(`h${level} after h${above}: ${text}`);
      if (!text.trim()) wrong.push(`an empty h${level}`);
      return level;
    }, 0);
    if (!document.documentElement.lang) wrong.push("no language");
    if (!document.title) wrong.push("no title");
    if (document.compatMode !== "CSS1Compat") wrong.push("quirks mode");
    const ids = all("[id]").map((element) => element.id);
    ids.filter((id, at) => ids.indexOf(id) !== at).forEach((id) => wrong.push(`id ${id} twice`));
    for (const a of all("a[href]")) {
      const href = a.getAttribute("href");
      if (/^(plots\/[\w%-]+\.(svg|pdf)|tables\/[\w-]+\.(csv|tex))$/.test(href)) continue;
      if (!href.startsWith("#")) wrong.push(`a link out of the page: ${href}`);
      else if (!document.getElementById(href.slice(1))) wrong.push(`a link to nowhere: ${href}`);
    }
    for (const name of ["aria-labelledby", "aria-describedby"])
      for (const element of all(`[${name}]`))
        for (const id of element.getAttribute(name).split(/\s+/))
          if (!document.getElementById(id)) wrong.push(`${name} names ${id}, which is not there`);
    for (const table of all("table")) {
      if (!table.caption?.textContent.trim()) wrong.push("a table without a caption");
      if (!table.tHead) wrong.push("a table without heads");
      const columns = table.tHead?.rows[0].cells.length;
      for (const row of table.tBodies[0]?.rows ?? [])
        if (row.cells.length !== columns)
          wrong.push(`a row of ${row.cells.length} cells under ${columns} heads`);
    }
    all("th:not([scope])").forEach((th) => wrong.push(`no scope: ${th.textContent}`));
    const first = all("a, button, [tabindex='0']")[0];
    if (!first?.matches("a[href^='#']") || !document.querySelector(first.hash)?.matches("main"))
      wrong.push("the first stop is not a link to the report");
    if (!document.querySelector("nav a")) wrong.push("no contents");
    for (const element of all("*"))
      for (const attribute of element.attributes)
        if (/^on/.test(attribute.name)) wrong.push(`${element.tagName} has ${attribute.name}`);
    if (!all("meta[http-equiv='Content-Security-Policy']").length) wrong.push("no policy");
    return wrong;
  },

  // Finds content that is too wide for the page. Parts may scroll on a screen if the keyboard reaches
  // them, but not on `paper`.
  layout(width, paper) {
    const wrong = [];
    const root = document.documentElement;
    const across = Math.max(root.scrollWidth, document.body.scrollWidth);
    if (across > width) wrong.push(`the page is ${across} pixels wide`);
    for (const box of document.querySelectorAll("body *")) {
      if (!(box instanceof HTMLElement) || box.closest("svg")) continue;
      const style = getComputedStyle(box);
      if (box.scrollWidth <= box.clientWidth + 1 || style.display === "inline") continue;
      const name = `${box.tagName} ${box.id || box.className || box.textContent.slice(0, 30)}`;
      if (paper && box.matches(".scroll")) wrong.push(`${name} is cut off`);
      if (!paper && /auto|scroll/.test(style.overflowX) && box.tabIndex < 0)
        wrong.push(`${name} cannot be reached`);
    }
    for (const svg of document.querySelectorAll("svg")) {
      // Older browsers do not print folded details.
      if (paper && svg.closest("details:not([open])")) continue;
      const box = svg.getBoundingClientRect();
      if (box.width < 1 || box.height < 1) wrong.push("a picture of no size");
    }
    return wrong;
  },

  /**
   * Finds plots whose text is below 7 pt, and titles that a page break could take from their table.
   * @returns {string[]}
   */
  paper() {
    const wrong = [];
    for (const svg of document.querySelectorAll("figure > svg:has(text)")) {
      const text = svg.querySelector("text");
      const points = parseFloat(getComputedStyle(text).fontSize) * text.getScreenCTM().a * 0.75;
      if (points < 7) wrong.push(`${svg.parentElement.id} has text of ${points.toFixed(1)} pt`);
    }
    for (const title of document.querySelectorAll("caption strong")) {
      const isShown = getComputedStyle(title).clipPath === "none";
      const isKept = getComputedStyle(title.closest("caption")).breakAfter === "avoid";
      if (!isShown || !isKept) wrong.push(`${title.textContent} may be apart from its table`);
    }
    return wrong;
  },

  /**
   * Scrolls each table. A fixed column must keep its header, and cover no part of another cell.
   * @returns {string[]}
   */
  fixedColumns() {
    const wrong = new Set();
    for (const box of document.querySelectorAll(".scroll:has(tbody th)")) {
      const name = box.querySelector("tbody th");
      if (getComputedStyle(name).position !== "sticky") continue;
      const table = box.parentElement.id;
      box.scrollTo(0, 0);
      if (box.scrollLeft > 0) wrong.add(`${table} cannot be scrolled to its beginning`);
      for (let left = 0; left < box.scrollWidth; left += 45) {
        box.scrollTo(left, 0);
        const edge = name.getBoundingClientRect().right;
        if (Math.abs(box.querySelector("thead th").getBoundingClientRect().right - edge) > 1)
          wrong.add(`the fixed column of ${table} loses its header`);
        for (const cell of box.querySelectorAll("tbody tr:first-child td")) {
          const shown = cell.getBoundingClientRect();
          // A cell that is wider than the rest of the box can only be read in parts.
          if (shown.width > box.getBoundingClientRect().right - edge) continue;
          // Scroll positions are rounded, and a cell's padding is far wider than that.
          if (shown.left < edge - 2 && shown.right > edge + 2)
            wrong.add(`the fixed column of ${table} covers a part of a cell`);
        }
      }
      const last = box.querySelector("thead th:last-child").getBoundingClientRect();
      if (last.right > box.getBoundingClientRect().right + 1) wrong.add(`${table} is cut off`);
      box.scrollTo(0, 0);
    }
    return [...wrong];
  },

  // Finds texts with too little contrast.
  contrast() {
    const parse = (colour) => {
      const numbers = colour.match(/-?[\d.]+(e-?\d+)?/g)?.map(Number) ?? [];
      const scale = colour.startsWith("rgb") ? 1 / 255 : 1;
      if (!/^(rgb|color\(srgb)/.test(colour)) throw new Error(`what colour is ${colour}?`);
      const [r, g, b, alpha = 1] = numbers;
      return [r * scale, g * scale, b * scale, alpha];
    };
    const over = ([r, g, b, a], under) =>
      [r, g, b].map((channel, at) => channel * a + under[at] * (1 - a)).concat(1);
    const linear = (c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4);
    const luminance = (colour) => {
      const [r, g, b] = colour.map(linear);
      return 0.2126 * r + 0.7152 * g + 0.0722 * b;
    };
    const ground = (element) => {
      const layers = [];
      for (let at = element; at; at = at.parentElement)
        layers.push(parse(getComputedStyle(at).backgroundColor));
      return layers.reverse().reduce((under, layer) => over(layer, under), [1, 1, 1, 1]);
    };
    const found = [];
    let least = Infinity;
    let texts = 0;
    const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
    for (let node = walker.nextNode(); node; node = walker.nextNode()) {
      const element = node.parentElement;
      if (!node.data.trim() || element.closest("script, style, title, desc, .unseen")) continue;
      const style = getComputedStyle(element);
      if (style.display === "none" || style.visibility !== "visible") continue;
      const under = ground(element);
      const drawn = element.closest("svg") ? style.fill : style.color;
      if (drawn === "none") continue;
      const paint = parse(drawn);
      const [one, other] = [luminance(over(paint, under)), luminance(under)];
      const contrast = (Math.max(one, other) + 0.05) / (Math.min(one, other) + 0.05);
      texts += 1;
      least = Math.min(least, contrast);
      if (contrast < 4.5)
        found.push(`${contrast.toFixed(2)} : 1 for ${drawn}: ${node.data.trim().slice(0, 40)}`);
    }
    return { wrong: [...new Set(found)], least, texts };
  },

  // Returns the text of the page, without hints that only apply with scripts.
  texts() {
    const kinds = "h2, h3, h4, h5, h6, p, li, th, td, caption, figcaption, pre";
    const found = document.querySelectorAll(`main :is(${kinds}):not(.hint)`);
    return [...found].map((element) => element.textContent);
  },

  // Clicks all column headings of a table and checks the order of its rows.
  sorting(table) {
    const wrong = [];
    const body = table.tBodies[0];
    const rows = () => [...body.rows];
    const written = rows();
    const same = (one, other) => one.every((row, at) => row === other[at]);
    const heads = [...table.tHead.rows[0].cells];
    let moved = false;
    heads.forEach((head, at) => {
      const button = head.querySelector("button");
      if (!button) return wrong.push(`${head.textContent} has no button`);
      const number = head.classList.contains("number");
      for (const order of ["ascending", "descending"]) {
        button.click();
        const sorts = heads.map((other) => other.getAttribute("aria-sort"));
        if (sorts.some((sort, nth) => sort !== (nth === at ? order : null)))
          wrong.push(`aria-sort is ${sorts}`);
        moved ||= !same(rows(), written);
        if (new Set(rows()).size !== written.length) wrong.push("rows are lost");
        const cells = rows().map((row) => row.cells[at]);
        // The number that a reader sees at the beginning of each cell.
        const seen = cells.map(({ textContent }) => {
          const [, digits] = textContent.match(/^[⚠>≥\s]*([−+-]?[\d,.]+)(?: %.*)?$/) ?? [];
          return digits && Number(digits.replace("−", "-").replaceAll(",", ""));
        });
        const known = seen.filter(Number.isFinite);
        const sign = order === "ascending" ? 1 : -1;
        if (known.some((value, nth) => sign * value > sign * known[nth + 1]) && !number)
          wrong.push(`${head.textContent} ${order}: ${known}`);
        if (!number) continue;
        if (cells.some((cell, nth) => Number.isFinite(seen[nth]) && !cell.dataset.value))
          wrong.push(`${head.textContent} sorts a number as unknown`);
        // Unknown values come last in both orders.
        const ranks = cells.map(({ dataset: { value } }) =>
          value === undefined ? [1, 0] : [0, value * sign]);
        ranks.forEach(([missing, rank], nth) => {
          const [nextMissing, next] = ranks[nth + 1] ?? [1, 0];
          if (missing < nextMissing || (missing === nextMissing && rank <= next)) return;
          const [one, other] = [cells[nth].textContent, cells[nth + 1].textContent];
          wrong.push(`${head.textContent} ${order}: ${one} before ${other}`);
        });
      }
      button.click();
      if (!same(rows(), written) || head.hasAttribute("aria-sort"))
        wrong.push("the written order is lost");
    });
    if (!moved && written.length > 1) wrong.push("nothing moves");
    return wrong;
  },

  // Tries what the page's Content-Security-Policy must block.
  intrude() {
    const script = document.createElement("script");
    script.textContent = "window.foreign = true";
    document.body.append(script);
    const inline = document.createElement("button");
    inline.setAttribute("onclick", "window.foreign = true");
    inline.click();
    new Image().src = "http://127.0.0.1:9/picture";
    const style = document.createElement("style");
    style.textContent = "body { background: url(http://127.0.0.1:9/ground) }";
    document.body.append(style);
    document.body.append(inline);
    fetch("http://127.0.0.1:9/fetch").catch(() => {});
    return new Promise((done) => setTimeout(done, 100));
  },
})
