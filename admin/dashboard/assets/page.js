// This optional script adds relative times that tick, live updates and "select all".

const main = document.querySelector("main");
const all = (selector) => [...main.querySelectorAll(selector)];
const two = (n) => String(Math.floor(n)).padStart(2, "0");

// Relative times use the server's clock, because the device's clock may be wrong.
const skew = Date.parse(main.dataset.now) - Date.now();

// span formats a duration like display.Span in Go.
function span(seconds) {
  const units = [[86400, "d", 3600, "h"], [3600, "h", 60, "m"], [60, "m", 1, "s"]];
  const [large, name, small, smallName] = units.find(([size]) => seconds >= size) ?? [];
  if (!large) return `${Math.floor(seconds)}s`;
  return Math.floor(seconds / large) + name + two((seconds % large) / small) + smallName;
}

function showRelativeTimes() {
  for (const time of all("time[data-relative]")) {
    const left = (Date.parse(time.dateTime) - Date.now() - skew) / 1000;
    time.textContent = left > 0 ? `in ${span(left)}` : `${span(-left)} ago`;
  }
}

function showSelected() {
  const boxes = all("[type=checkbox][name=event]");
  const selected = boxes.filter((box) => box.checked).length;
  for (const button of all("[data-selected]")) {
    button.textContent = `Resolve ${selected} selected…`;
    button.disabled = selected === 0;
  }
  for (const box of all("[data-select-all]")) {
    box.checked = selected === boxes.length;
    box.indeterminate = selected > 0 && !box.checked;
  }
}

// toast shows a reload link in an overlay, so that the content does not move.
function toast(text) {
  const place = document.getElementById("toast");
  if (place.textContent === text) return; // avoid repeating it in screen readers
  const link = Object.assign(document.createElement("a"), { href: location.pathname + location.search, textContent: text });
  place.replaceChildren(...(text ? [link] : []));
}

// inUse reports whether a refresh would lose the user's focus, selection or scroll position.
function inUse() {
  return main.querySelector(":focus, :active, input:checked, details[open]") || !getSelection().isCollapsed ||
    all("pre").some((pre) => pre.scrollTop > 0);
}

async function refresh() {
  const response = await fetch(location.href, { headers: { "Oncegate-Shown": lastSeen }, signal: AbortSignal.timeout(70000) });
  if (response.status === 401) return toast("Your session has ended. Log in again");
  const fresh = new DOMParser().parseFromString(await response.text(), "text/html");
  const next = fresh.querySelector("main[data-refresh]");
  // If the new page has no live updates, show it by reloading. This happens when the "store is
  // unavailable" screen was shown in place of such a page, and the store has recovered.
  if (!next && response.ok) return location.reload();
  if (!next) throw new Error(`status ${response.status}`);
  lastSeen = fresh.getElementById("as-of").dateTime;
  const changed = next.dataset.revision !== main.dataset.revision;
  const retitled = fresh.title !== shownTitle;
  document.title = fresh.title;
  main.dataset.refresh = next.dataset.refresh;
  if ((changed && main.dataset.revision) || inUse()) {
    return toast(changed || retitled ? (response.ok ? "This has changed. Reload" : "The store is unavailable. Reload") : "");
  }
  shownTitle = fresh.title;
  main.dataset.revision = next.dataset.revision;
  main.replaceChildren(...next.childNodes);
  document.getElementById("as-of").replaceWith(fresh.getElementById("as-of"));
  showSelected();
  toast("");
}

// pause waits for the refresh interval, or until the tab's visibility changes.
function pause() {
  return new Promise((resume) => {
    setTimeout(resume, Number(main.dataset.refresh));
    document.onvisibilitychange = resume;
  });
}

async function refreshLoop() {
  for (;;) {
    await pause();
    if (document.hidden) continue;
    await refresh().catch(() => toast(`oncegate is not responding. Last updated ${document.getElementById("as-of").textContent}`));
  }
}

main.addEventListener("change", ({ target }) => {
  if (target.matches("[data-select-all]")) all("[name=event]").forEach((box) => (box.checked = target.checked));
  showSelected();
});

// Disable the button, because a second click would cancel a retry that is in progress.
main.addEventListener("submit", ({ submitter }) => {
  if (submitter?.dataset.busy) Object.assign(submitter, { disabled: true, textContent: submitter.dataset.busy });
});

let shownTitle = document.title;
let lastSeen = document.getElementById("as-of")?.dateTime;
showSelected();
addEventListener("pageshow", showSelected); // the Back button restores checkboxes
setInterval(showRelativeTimes, 1000);
if (main.dataset.refresh) refreshLoop();
