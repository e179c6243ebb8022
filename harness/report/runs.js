// Filters the list of runs, and shows two of them side by side. It needs no server.
(function () {
  "use strict";
  const section = document.getElementById("compare"), hint = document.getElementById("hint");
  const boxes = [...document.querySelectorAll(".choice")];
  const groups = ["settings", "result", "anomalies", "operations", "latency"];
  let chosen = [];

  function make(parent, kind, text) {
    const e = document.createElement(kind);
    if (text !== undefined) e.textContent = text;
    parent.append(e);
    return e;
  }

  const linkOf = (box) => box.dataset.link;

  function head(table) {
    const row = make(make(table, "thead"), "tr");
    make(row, "th");
    for (const box of chosen) {
      const th = make(row, "th");
      make(th, "a", box.dataset.name).href = linkOf(box);
      make(make(th, "div"), "span", box.dataset.started).className = "soft";
    }
  }

  function compare() {
    section.hidden = chosen.length < 2;
    section.replaceChildren();
    if (section.hidden) return;
    make(section, "h2", "Two runs side by side");
    const table = make(section, "table"), body = document.createElement("tbody"), same = [];
    head(table);
    table.append(body);
    for (const group of groups) {
      let titled = false;
      names.forEach(([of, name], i) => {
        const [a, b] = chosen.map((box) => figures[box.value][i]);
        if (of !== group || (a === undefined && b === undefined)) return;
        if (a === b && group === "settings") {
          same.push(name + " " + a);
          return;
        }
        if (!titled) make(make(body, "tr"), "th", group).colSpan = 3;
        titled = true;
        const row = make(body, "tr");
        if (a !== b) row.className = "differs";
        make(row, "td", (a !== b ? "≠ " : "") + name);
        for (const value of [a, b]) make(row, "td", value === undefined ? "–" : value);
      });
    }
    if (same.length) make(section, "p", "The same in both: " + same.join("; ")).className = "soft";
  }

  // Keep the last two selected runs. Store them in the URL, so that it can be shared.
  function choose(box) {
    chosen = chosen.filter((other) => other !== box);
    if (box.checked) chosen.push(box);
    while (chosen.length > 2) chosen.shift().checked = false;
    compare();
    hint.textContent = chosen.length === 1
      ? "Choose another run to compare it with " + chosen[0].dataset.name + "."
      : "Choose two runs to compare them.";
    history.replaceState(null, "", "#" + chosen.map((c) => encodeURIComponent(linkOf(c))).join(","));
    if (chosen.length === 2) section.scrollIntoView({ block: "nearest" });
  }

  const only = new URLSearchParams(location.search).get("verdict");
  if (only) {
    document.querySelector("body > main").prepend(hint, section);
    document.getElementById("job")?.remove();
    for (const row of document.querySelectorAll(".runs tr[class]")) row.hidden = row.className !== only;
    for (const part of document.querySelectorAll(".runs tbody, .shown")) {
      part.hidden = !part.querySelector("tr[class]:not([hidden])");
    }
    for (const tile of document.querySelectorAll("a.tile")) {
      tile.classList.toggle("chosen", tile.search === "?verdict=" + only);
    }
  }
  hint.hidden = false;
  let wanted = [];
  try {
    wanted = location.hash.slice(1).split(",").map(decodeURIComponent);
  } catch { /* the URL fragment is not ours */ }
  for (const box of boxes) {
    box.hidden = false;
    box.checked = wanted.includes(linkOf(box));
    box.addEventListener("change", () => choose(box));
  }
  chosen = wanted.map((link) => boxes.find((box) => linkOf(box) === link)).filter(Boolean).slice(0, 2);
  for (const box of boxes) box.checked = chosen.includes(box);
  compare();
})();
