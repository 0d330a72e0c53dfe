// The page works without this. It adds local times, live updates, ticking all, and copying.

const main = document.querySelector("main");
const all = (selector) => [...main.querySelectorAll(selector)];
const two = (n) => String(Math.floor(n)).padStart(2, "0");

// Relative times go by the server's clock: a phone's may be off.
const skew = Date.parse(main.dataset.now) - Date.now();

// span is wording.Span.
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

function showLocalTimes() {
  for (const time of all("time[data-local]")) {
    const at = new Date(time.dateTime);
    const [, month, day, , clock, zone] = at.toString().split(" "); // a form that ECMAScript fixes
    time.textContent = `${month} ${Number(day)} ${clock} ${zone.slice(3, 6)}:${zone.slice(6)}`;
  }
}

function showTicked() {
  const boxes = all("[type=checkbox][name=claim]");
  const ticked = boxes.filter((box) => box.checked).length;
  for (const button of all("[data-ticked]")) {
    button.textContent = `Decide on ${ticked} ticked…`;
    button.disabled = ticked === 0;
  }
  for (const box of all("[data-tick-all]")) {
    box.checked = ticked === boxes.length;
    box.indeterminate = ticked > 0 && !box.checked;
  }
}

function enhance() {
  showLocalTimes();
  showTicked();
}

// toast lies over the page, so that nothing moves. It is a link that reloads.
function toast(text) {
  const place = document.getElementById("toast");
  if (place.textContent === text) return; // or a screen reader says it again
  const link = Object.assign(document.createElement("a"), { href: location.pathname + location.search, textContent: text });
  place.replaceChildren(...(text ? [link] : []));
}

// inUse reports whether replacing the screen would take something from its reader.
function inUse() {
  return main.querySelector(":focus, :active, input:checked, details[open]") || !getSelection().isCollapsed ||
    all("pre").some((pre) => pre.scrollTop > 0);
}

async function refresh() {
  const response = await fetch(location.href, { headers: { "Oncegate-Shown": lastSeen }, signal: AbortSignal.timeout(70000) });
  if (response.status === 401) return toast("Your session has ended. Log in again");
  const fresh = new DOMParser().parseFromString(await response.text(), "text/html");
  const next = fresh.querySelector("main[data-refresh]");
  if (!next) throw new Error(`status ${response.status}`);
  lastSeen = fresh.getElementById("as-of").dateTime;
  const changed = next.dataset.revision !== main.dataset.revision;
  const retitled = fresh.title !== shownTitle;
  document.title = fresh.title;
  main.dataset.refresh = next.dataset.refresh;
  if ((changed && main.dataset.revision) || inUse()) {
    return toast(changed || retitled ? (response.ok ? "This has changed. Reload" : "The store is away. Reload") : "");
  }
  shownTitle = fresh.title;
  main.dataset.revision = next.dataset.revision;
  main.replaceChildren(...next.childNodes);
  document.getElementById("as-of").replaceWith(fresh.getElementById("as-of"));
  enhance();
  toast("");
}

// pause lasts as long as the server said, or until the tab is hidden or shown.
function pause() {
  return new Promise((resume) => {
    setTimeout(resume, Number(main.dataset.refresh));
    document.onvisibilitychange = resume;
  });
}

async function stayFresh() {
  for (;;) {
    await pause();
    if (document.hidden) continue;
    await refresh().catch(() => toast(`oncegate does not answer. This is as of ${document.getElementById("as-of").textContent}`));
  }
}

main.addEventListener("change", ({ target }) => {
  if (target.matches("[data-tick-all]")) all("[name=claim]").forEach((box) => (box.checked = target.checked));
  showTicked();
});

main.addEventListener("click", async ({ target }) => {
  if (!target.matches("[data-copy]")) return;
  const command = target.previousElementSibling;
  try {
    await navigator.clipboard.writeText(command.textContent);
    target.textContent = "Copied";
  } catch {
    getSelection().selectAllChildren(command); // plain HTTP has no clipboard, but on localhost
  }
});

// A second tap would cut the first one's rerun short.
main.addEventListener("submit", ({ submitter }) => {
  if (submitter?.dataset.busy) Object.assign(submitter, { disabled: true, textContent: submitter.dataset.busy });
});

let shownTitle = document.title;
let lastSeen = document.getElementById("as-of")?.dateTime;
enhance();
addEventListener("pageshow", showTicked); // going back restores ticks
setInterval(showRelativeTimes, 1000);
if (main.dataset.refresh) stayFresh();
