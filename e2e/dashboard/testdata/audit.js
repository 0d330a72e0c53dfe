// Returns what is wrong with the layout of the screen that is open.
async () => {
  const faults = [];
  const root = document.documentElement;
  if (root.scrollWidth > root.clientWidth) faults.push(`it scrolls sideways: ${root.scrollWidth} px in ${root.clientWidth}`);

  await new Promise((painted) => requestAnimationFrame(() => requestAnimationFrame(painted)));
  const observer = new PerformanceObserver(() => {});
  observer.observe({ type: "layout-shift", buffered: true });
  const shift = observer.takeRecords().reduce((sum, entry) => sum + (entry.hadRecentInput ? 0 : entry.value), 0);
  if (shift > 0.01) faults.push(`its layout shifted by ${shift}`);

  const reports = new ReportingObserver(() => {}, { types: ["csp-violation"], buffered: true });
  reports.observe();
  for (const report of reports.takeRecords()) faults.push(`it breaks its own policy: ${report.body.effectiveDirective}`);
  for (const { name } of performance.getEntriesByType("resource")) {
    if (!name.startsWith(location.origin)) faults.push(`it loads ${name}`);
  }

  // axe measures text alone. WCAG 1.4.11 wants 3:1 of bars, and of the edges of controls.
  const luminance = (name) => {
    const hex = getComputedStyle(root).getPropertyValue(name).replace(/^#(.)(.)(.)$/, "#$1$1$2$2$3$3");
    const [r, g, b] = hex.match(/\w\w/g).map((h) => parseInt(h, 16) / 255).map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  };
  for (const name of ["--ran", "--stopped", "--passed", "--stored", "--failed", "--refused", "--edge", "--link"]) {
    const ratio = luminance(name) / luminance("--card");
    if (Math.max(ratio, 1 / ratio) < 3) faults.push(`${name} has too little contrast`);
  }
  return faults.join("\n");
}
