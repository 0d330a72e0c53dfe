// Returns the layout, security policy and contrast problems of the current screen.
async () => {
  const problems = [];
  const root = document.documentElement;
  if (root.scrollWidth > root.clientWidth) problems.push(`the page scrolls sideways: ${root.scrollWidth} px in ${root.clientWidth}`);

  await new Promise((painted) => requestAnimationFrame(() => requestAnimationFrame(painted)));
  const observer = new PerformanceObserver(() => {});
  observer.observe({ type: "layout-shift", buffered: true });
  const shift = observer.takeRecords().reduce((sum, entry) => sum + (entry.hadRecentInput ? 0 : entry.value), 0);
  if (shift > 0.01) problems.push(`the layout shifted by ${shift}`);

  const reports = new ReportingObserver(() => {}, { types: ["csp-violation"], buffered: true });
  reports.observe();
  for (const report of reports.takeRecords()) problems.push(`the page violates its content security policy: ${report.body.effectiveDirective}`);
  for (const { name } of performance.getEntriesByType("resource")) {
    if (!name.startsWith(location.origin)) problems.push(`the page loads ${name}`);
  }

  // axe checks the contrast of text only. WCAG 1.4.11 also requires 3:1 for charts and
  // borders.
  const luminance = (name) => {
    const hex = getComputedStyle(root).getPropertyValue(name).replace(/^#(.)(.)(.)$/, "#$1$1$2$2$3$3");
    const [r, g, b] = hex.match(/\w\w/g).map((h) => parseInt(h, 16) / 255).map((c) => (c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4));
    return 0.2126 * r + 0.7152 * g + 0.0722 * b + 0.05;
  };
  for (const name of ["--ran", "--stopped", "--passed", "--stored", "--failed", "--rejected", "--edge", "--link"]) {
    const ratio = luminance(name) / luminance("--card");
    if (Math.max(ratio, 1 / ratio) < 3) problems.push(`${name} has too little contrast`);
  }
  return problems.join("\n");
}
