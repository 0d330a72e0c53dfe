// Returns the words on the current screen that are cut off or broken in two, with all drawers open.
() => {
  const closed = [...document.querySelectorAll("details:not([open])")];
  for (const drawer of closed) drawer.open = true;
  const problems = new Set();
  const root = document.documentElement;
  if (root.scrollWidth > root.clientWidth) problems.add(`the page is ${root.scrollWidth} px wide`);

  // edges returns the left and right limits within which an element's text is visible.
  const edges = (element) => {
    let [left, right] = [0, root.clientWidth];
    for (let e = element; e; e = e.parentElement) {
      if (!["hidden", "clip"].includes(getComputedStyle(e).overflowX)) continue;
      const box = e.getBoundingClientRect();
      [left, right] = [Math.max(left, box.left), Math.min(right, box.right)];
    }
    return [left - 1, right + 1];
  };

  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  const range = new Range();
  while (texts.nextNode()) {
    const text = texts.currentNode;
    if (!text.parentElement.checkVisibility() || text.parentElement.closest(".unseen, thead, pre")) continue;
    const [left, right] = edges(text.parentElement);
    for (const word of text.data.matchAll(/\S+/g)) {
      range.setStart(text, word.index);
      range.setEnd(text, word.index + word[0].length);
      const lines = [...range.getClientRects()];
      if (lines.some((line) => line.left < left || line.right > right)) problems.add(`"${word[0]}" is cut off`);
      const short = /^[\w:,.]{1,12}$/.test(word[0]);
      if (short && lines.some((line) => line.top !== lines[0].top)) problems.add(`"${word[0]}" is broken in two`);
    }
  }
  for (const drawer of closed) drawer.open = false;
  return [...problems].slice(0, 10).join("\n");
}
