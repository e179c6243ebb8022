"use strict";
// A row is [milliseconds, number of its log or class of a mark, line, text].
// A place is [part, row in it].
const $ = id => document.getElementById(id);
const index = JSON.parse($("index").textContent);
const step = 300, rowsMax = 3000, cachedMax = 4;
const cache = new Map(), waiting = new Map();
let shown = []; // {place, row}, in order
let anchor = [0, 0]; // the place that filters keep in view
let turn = 0; // a search stops when a newer one has started

function part(n, rows) { waiting.get(n)(rows); }

function load(n) {
  if (!cache.has(n)) {
    if (cache.size >= cachedMax) cache.delete(cache.keys().next().value);
    cache.set(n, new Promise((resolve, reject) => {
      const script = document.createElement("script");
      waiting.set(n, resolve);
      script.src = `logs-merged/${n}.js`;
      script.onload = () => { script.remove(); waiting.set(n, () => {}); };
      script.onerror = () => reject(new Error(`${script.getAttribute("src")} is missing`));
      document.head.append(script);
    }));
  }
  return cache.get(n);
}

const label = n => index.logs[n].replace(/\.log$/, "");
const isMark = row => typeof row[1] === "string";

const boxes = index.logs.map((_, n) => {
  const box = Object.assign(document.createElement("input"), {type: "checkbox", checked: true});
  const item = document.createElement("label");
  item.append(box, label(n), " ");
  $("logs").append(item);
  return box;
});

// collect returns the next rows that pass the filters, from a place on, and whether more may follow.
async function collect(from, direction, mine) {
  const text = $("text").value.toLowerCase(), wanted = boxes.map(box => box.checked), found = [];
  for (let p = from[0]; p >= 0 && p < index.parts.length; p += direction) {
    $("status").textContent = `reading part ${p + 1} of ${index.parts.length}`;
    const rows = await load(p);
    if (mine !== turn) return null;
    let r = p === from[0] ? from[1] : direction > 0 ? 0 : rows.length - 1;
    for (; r >= 0 && r < rows.length; r += direction) {
      const row = rows[r];
      if (isMark(row) || wanted[row[1]] && (!text || row[3].toLowerCase().includes(text))) {
        if (found.length === step) return {found, more: true};
        found.push({place: [p, r], row});
      }
    }
  }
  return {found, more: false};
}

function element(item) {
  const [at, of, line, text] = item.row, mark = isMark(item.row);
  const make = (tag, textContent, className = "") =>
    Object.assign(document.createElement(tag), {textContent, className});
  const div = make("div", "", mark ? `row is-${of}` : "row");
  const time = make("a", (at < 0 ? "" : "+") + (at / 1000).toFixed(3));
  time.href = "#" + new URLSearchParams(mark ? {at} : {log: index.logs[of], line});
  div.append(time, mark ? make("span", "") : make("span", label(of), `s${of % 4}`), make("span", text));
  div.classList.toggle("here", location.hash !== "" && String(item.place) === String(anchor));
  return div;
}

// draw shows the rows, with one of them at a height in the window.
function draw(keep, top) {
  const divs = shown.map(element);
  $("rows").replaceChildren(...divs);
  const at = divs[shown.indexOf(keep)];
  if (at) scrollBy(0, at.getBoundingClientRect().top - top);
  $("status").textContent = `lines shown: ${shown.filter(item => !isMark(item.row)).length}`;
}

async function show() {
  const mine = ++turn;
  const before = await collect([anchor[0], anchor[1] - 1], -1, mine);
  const after = before && await collect(anchor, 1, mine);
  if (!after) return;
  shown = [...before.found.slice().reverse(), ...after.found];
  $("earlier").hidden = !before.more;
  $("later").hidden = !after.more;
  draw(after.found[0] ?? before.found[0], innerHeight / 3);
}

async function extend(direction) {
  const edge = shown.at(direction > 0 ? -1 : 0);
  const top = $("rows").children[shown.indexOf(edge)].getBoundingClientRect().top;
  const next = await collect([edge.place[0], edge.place[1] + direction], direction, ++turn);
  if (!next) return;
  const [ahead, behind] = direction > 0 ? ["later", "earlier"] : ["earlier", "later"];
  shown = direction > 0 ? [...shown, ...next.found] : [...next.found.reverse(), ...shown];
  $(ahead).hidden = !next.more;
  if (shown.length > rowsMax) {
    shown = direction > 0 ? shown.slice(-rowsMax) : shown.slice(0, rowsMax);
    $(behind).hidden = false;
  }
  draw(edge, top);
}

// follow scrolls to the position in the URL: #at=MILLISECONDS, or #log=NAME&line=NUMBER.
async function follow() {
  const asked = new URLSearchParams(location.hash.slice(1));
  const log = index.logs.indexOf(asked.get("log")), line = Number(asked.get("line"));
  const at = asked.has("at") ? Number(asked.get("at")) : -Infinity;
  let p = index.parts.findIndex(part => log >= 0 ? part.lines[log] >= line : part.end >= at);
  if (p < 0) p = index.parts.length - 1;
  const rows = await load(p);
  let r = rows.findIndex(row => log >= 0 ? row[1] === log && row[2] === line : row[0] === at && isMark(row));
  if (r < 0) r = rows.findIndex(row => row[0] >= at);
  anchor = [p, r < 0 ? Math.max(0, rows.length - 1) : r];
  await show();
}

const reporting = action => () => action().catch(error => { $("status").textContent = error.message; });
$("text").oninput = $("logs").onchange = reporting(show);
$("at").onchange = () => { location.hash = `at=${Math.round($("at").value * 1000)}`; };
$("earlier").onclick = reporting(() => extend(-1));
$("later").onclick = reporting(() => extend(1));
document.forms[0].onsubmit = event => event.preventDefault();
onhashchange = reporting(follow);
reporting(follow)();
