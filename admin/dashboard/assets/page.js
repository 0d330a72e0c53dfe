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

// These times are in milliseconds. An open page must learn of a change in health within 30 seconds.
const minWait = 5000;
const healthWait = 10000;
const currentFor = 30000;

// notices has the reasons for which the page may be out of date, the most important first.
const notices = { health: "", refresh: "", held: "", news: "" };
const asOf = (page = document) => page.getElementById("as-of");

function showNotice() {
  const updated = `Last updated ${asOf().textContent}`;
  const old = main.dataset.refresh && Date.now() + skew - Date.parse(asOf().dateTime) > currentFor;
  const notice = Object.values(notices).find(Boolean);
  toast(notice ? `${notice}. ${updated}` : old ? `${updated}. Reload` : "");
}

// inUse reports whether a refresh would disturb someone who is typing, selecting or clicking.
function inUse() {
  const edited = (field) => field.value !== field.defaultValue;
  const chosen = (option) => option.selected !== option.defaultSelected && option.index > 0;
  return main.querySelector(":is(input:not([type=checkbox]), select):focus, input:checked, :active") ||
    all("input:not([type=checkbox])").some(edited) || all("option").some(chosen) || !getSelection().isCollapsed;
}

// places returns the elements that can be open, focused or scrolled, by names that outlast a refresh.
function places() {
  const found = new Map();
  for (const element of all("a, button, input, summary, pre, .body, .table")) {
    const label = element.matches("a, button, summary") ? element.textContent.replace(/\d/g, "") : "";
    const row = element.closest("tr, li, p")?.querySelector("a")?.href ?? ""; // labels may differ only in digits
    let name = element.tagName + label + row;
    while (found.has(name)) name += "+";
    found.set(name, element);
  }
  return found;
}

// updateChildren gives parent the content of next. It keeps each element whose tag and attributes
// are unchanged, because a screen reader loses its place when the element is replaced.
function updateChildren(parent, next) {
  const fresh = [...next.childNodes];
  if (parent.childNodes.length !== fresh.length) return parent.replaceChildren(...fresh);
  for (const [i, child] of [...parent.childNodes].entries()) {
    if (child.cloneNode().isEqualNode(fresh[i].cloneNode())) updateChildren(child, fresh[i]);
    else child.replaceWith(fresh[i]);
  }
}

// replaceMain shows the content of next, and keeps the open drawers, the focus and the scrolling.
function replaceMain(next) {
  const before = new Map([...places()].map(([name, element]) => [name, {
    open: element.matches("[open] > summary"), focused: element === document.activeElement, top: element.scrollTop, left: element.scrollLeft,
  }]));
  main.className = next.className;
  main.dataset.revision = next.dataset.revision;
  updateChildren(main, next);
  for (const [name, element] of places()) {
    const { open, focused, top, left } = before.get(name) ?? {};
    if (open) element.parentElement.open = true;
    if (focused) element.focus({ preventScroll: true });
    if (top || left) element.scrollTo(left, top);
  }
  showSelected();
}

// superseded is the reason for aborting a request whose answer is no longer needed.
const superseded = Symbol();

// load fetches a page that has data from after the time since, within limit milliseconds. It records
// a failure in notices[name], and then returns nothing.
async function load(name, url, since, limit, request = new AbortController()) {
  setTimeout(() => request.abort(), limit); // AbortSignal.any would need Safari 17.4
  try {
    const response = await fetch(url, { headers: { "Oncegate-Shown": since }, signal: request.signal });
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    const content = page.querySelector("main");
    notices[name] = "";
    if (response.status === 401) {
      notices[name] = "Your session has ended. Log in again";
      return;
    }
    if (response.ok || content.dataset.refresh) return { page, content, ok: response.ok };
    notices[name] = `The update failed. ${content.querySelector("h1").textContent}`;
  } catch { // Safari throws the same error for every abort, whatever its reason
    if (request.signal.reason !== superseded) notices[name] = "oncegate is not responding";
  }
}

// showAlarm shows or hides the warning about the store, on the screens that have it.
function showAlarm() {
  const alarm = document.getElementById("alarm");
  if (alarm) alarm.hidden = !outage;
}

// show puts a newer version of the page on the screen, unless that would disturb the user.
function show({ page, content, ok }) {
  lastSeen = asOf(page).dateTime;
  document.title = page.title;
  notices.news = "";
  const changed = content.dataset.revision !== main.dataset.revision;
  if (changed && main.dataset.revision) {
    notices.held = ok ? "This has changed. Reload" : "The store is unavailable. Reload";
  } else if (inUse()) {
    notices.held = `${page.title === shownTitle ? "" : "This has changed. "}Updates are paused while you type or select`;
  } else {
    notices.held = "";
    shownTitle = page.title;
    outage ||= content.dataset.outage; // only checkHealth can tell that an outage has ended
    replaceMain(content);
    showAlarm();
    asOf().replaceWith(asOf(page));
  }
}

// refresh updates the page, and returns the time until the next update.
async function refresh() {
  refreshing = new AbortController();
  const fresh = await load("refresh", location.href, lastSeen, 70000, refreshing);
  if (!fresh) return minWait;
  // A page without live updates has replaced the "store is unavailable" screen.
  if (!fresh.content.dataset.refresh) return location.reload();
  show(fresh);
  // Slow down only if two loads in a row were slow. A single one shows a hiccup, not a costly page.
  const wait = Math.min(lastWait, Number(fresh.content.dataset.refresh));
  lastWait = Number(fresh.content.dataset.refresh);
  return wait;
}

// checkHealth runs beside refresh, which may be slow or stuck. It returns the time until the next check.
async function checkHealth() {
  const fresh = await load("health", "/health", healthSeen, 20000);
  if (!fresh) return minWait;
  healthSeen = asOf(fresh.page).dateTime;
  const { revision } = fresh.content.dataset;
  outage = fresh.content.dataset.outage;
  showAlarm();
  if (!fresh.ok && updates && !main.matches(".status-screen, .progress-screen")) { // those work without the store
    refreshing?.abort(superseded);
    show(fresh); // the "store is unavailable" screen
  } else if (revision !== healthRevision && updates) {
    if (healthRevision !== undefined) notices.news = fresh.content.querySelector("h1").textContent;
    if (healthSeen > lastSeen) lastSeen = healthSeen;
    updates.soon();
  }
  healthRevision = revision;
  return fresh.ok && !outage ? healthWait : minWait;
}

// repeat calls task while the tab is visible, and then waits for the time that it returns.
function repeat(task) {
  let due = Date.now() + minWait;
  let running = false;
  const soon = () => (due = 0);
  document.addEventListener("visibilitychange", soon);
  setInterval(async () => {
    if (running || document.hidden || Date.now() < due) return;
    running = true;
    due = Infinity;
    const wait = await task();
    due = Math.min(due, Date.now() + (wait ?? minWait));
    running = false;
  }, 200);
  return { soon };
}

main.addEventListener("change", ({ target }) => {
  if (target.matches("[data-select-all]")) all("[name=event]").forEach((box) => (box.checked = target.checked));
  showSelected();
});

// While the button for the selection is disabled, Enter would press the next one, which resolves all events.
main.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && event.target.type === "checkbox" && main.querySelector("[data-selected]:disabled")) event.preventDefault();
});

// Disable the button, because a second click would cancel a retry that is in progress.
main.addEventListener("submit", ({ submitter }) => {
  if (submitter?.dataset.busy) Object.assign(submitter, { disabled: true, textContent: submitter.dataset.busy });
});

let shownTitle = document.title;
let lastSeen = asOf()?.dateTime;
let lastWait = minWait;
let refreshing; // aborts the refresh that is in progress
let healthSeen = lastSeen;
let healthRevision;
let outage = main.dataset.outage;
const updates = main.dataset.refresh && repeat(refresh);
showSelected();
// Despite no-store, the Back button can restore a page as it was left: with a busy button, or after a logout.
addEventListener("pageshow", ({ persisted }) => {
  if (persisted) location.reload();
});
setInterval(showRelativeTimes, 1000);
if (asOf()) { // someone is logged in
  repeat(checkHealth);
  setInterval(showNotice, 1000);
}
