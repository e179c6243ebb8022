// Animates a run: nodes on a ring, blocked links, and requests. It needs no server, except that it
// polls for updates while the run is in progress.
(function () {
  "use strict";
  const section = document.getElementById("play");
  const find = (selector) => section.querySelector(selector);
  const [stage, marks, now, slider, button, speed] =
    ["svg", ".marks", ".now", "input", "button", "select"].map(find);
  const travel = 350; // duration of a request's animation in milliseconds, at any speed
  const signs = ["●", "✕", "?"], outcomes = ["ok", "fail", "info"];
  let run, time = 0, playing = false, last = 0;

  function make(parent, kind, attributes, text) {
    const e = document.createElementNS("http://www.w3.org/2000/svg", kind);
    for (const name in attributes) e.setAttribute(name, attributes[name]);
    if (text !== undefined) e.textContent = text;
    parent.append(e);
    return e;
  }

  // Returns the point at a node's angle on the ring, at the given radius.
  function place(node, radius, aside) {
    const angle = (node / run.nodes.length) * 2 * Math.PI - Math.PI / 2 + (aside || 0);
    return { x: 300 + radius * Math.cos(angle), y: 215 + radius * Math.sin(angle) };
  }

  function load(data) {
    run = data;
    slider.max = run.end;
    if (run.so_far) find(".so-far").textContent = "Checkers: " + run.so_far + ".";
    marks.replaceChildren();
    const mark = (from, to, kind, text) => {
      const e = document.createElement("i");
      e.className = kind;
      e.title = text;
      e.style.left = (100 * Math.min(from, run.end)) / run.end + "%"; // final reads follow the load
      e.style.width = Math.max(0.3, (100 * (Math.min(to, run.end) - from)) / run.end) + "%";
      marks.append(e);
    };
    for (const f of run.faults) if (f.from < run.end) mark(f.from, f.to, "fault " + f.band, f.text);
    for (const a of run.anomalies) mark(a.at, a.at, "anomaly", a.text);
  }

  function draw() {
    const faults = run.faults.filter((f) => f.from <= time && time < f.to);
    const cut = new Set(), states = run.nodes.map(() => []);
    for (const f of faults) {
      for (const [from, to] of f.cut) cut.add(from + ">" + to);
      const word = { "band-kill": "dead", "band-pause": "paused", "band-partition": "" }[f.band];
      for (const n of f.nodes) if (word !== "") states[n].push(word || f.kind);
    }
    stage.replaceChildren();
    for (let a = 0; a < run.nodes.length; a++) {
      for (let b = a + 1; b < run.nodes.length; b++) {
        const p = place(a, 130), q = place(b, 130);
        const there = cut.has(a + ">" + b), back = cut.has(b + ">" + a);
        make(stage, "line", { x1: p.x, y1: p.y, x2: q.x, y2: q.y, class: there || back ? "link cut" : "link" });
        // Draw the cross near the node that does not receive the messages.
        for (const [is, far] of [[there, 0.68], [back, 0.32]]) {
          if (is) make(stage, "text", { x: p.x + far * (q.x - p.x), y: p.y + far * (q.y - p.y) + 5, class: "cross mid" }, "✕");
        }
      }
    }
    const shown = travel * Number(speed.value), second = [0, 0, 0];
    for (let i = 0; i < run.calls.length && run.calls[i][0] <= time; i++) {
      const [start, end, node, outcome] = run.calls[i];
      if (end > time - 1000 && end <= time) second[outcome] += run.every;
      const way = (time - start) / shown, waits = end > time;
      if (way > 1 && !waits) continue;
      const p = place(node, 205 - 48 * Math.min(way, 1), (((i * 7) % 11) - 5) * 0.03);
      const done = way > 0.6 && !waits ? outcome : 0;
      make(stage, "text", { x: p.x, y: p.y + 4, class: "request mid " + (way > 1 ? "waits" : outcomes[done]) }, way > 1 ? "○" : signs[done]);
    }
    run.nodes.forEach((name, n) => {
      const p = place(n, 130);
      make(stage, "circle", { cx: p.x, cy: p.y, r: 25, class: "member " + states[n].join(" ") });
      make(stage, "text", { x: p.x, y: p.y + (states[n].length ? 0 : 5), class: "mid bold" }, name);
      const state = states[n].includes("dead") ? "dead" : states[n][0];
      if (state) make(stage, "text", { x: p.x, y: p.y + 14, class: "mid state" }, state);
    });
    now.textContent = (time / 1000).toFixed(1) + " s: " + (faults.map((f) => f.text).join("; ") || "no fault") +
      ". In the last second " + second[0] + " requests were acknowledged, " + second[1] + " failed, " + second[2] + " are indeterminate.";
    slider.value = time;
  }

  function step(at) {
    if (!playing) return;
    time = Math.min(run.end, time + Math.min(at - last, 100) * Number(speed.value));
    last = at;
    draw();
    if (time >= run.end && !run.live) play(false);
    else requestAnimationFrame(step);
  }

  function play(on) {
    playing = on;
    button.textContent = on ? "Pause" : "Play";
    if (on) requestAnimationFrame((at) => { last = at; step(at); });
  }

  async function follow() {
    try {
      const answer = await fetch("?playback", { cache: "no-store" });
      // the run has ended
      if (answer.headers.get("Content-Type") !== "application/json") return location.reload();
      load(await answer.json());
      if (time < run.end - 5000) time = run.end - 2000;
    } catch (e) { /* the server is down or busy: retry */ }
    setTimeout(follow, 1000);
  }

  load(JSON.parse(document.getElementById("play-data").textContent));
  section.hidden = false;
  slider.oninput = () => { time = Number(slider.value); draw(); };
  button.onclick = () => { if (time >= run.end && !run.live) time = 0; play(!playing); };
  // Without a server there is nothing to poll.
  if (run.live && location.protocol !== "file:") { time = Math.max(0, run.end - 2000); play(true); follow(); }
  draw();
})();
