/** Checks that a view can be read on a small screen. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { PHONE } from '../../interop/console/harness.ts';

export const LAPTOP = { width: 1280, height: 800 };

/** Runs in the page. Lists the words and IP addresses that go on in the next line, and the tables that are wider than their cards. */
function listFlaws(): string[] {
  const flaws: string[] = [];
  const texts = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let text = texts.nextNode(); text; text = texts.nextNode()) {
    if (text.parentElement?.closest('pre, textarea')) continue;

    for (const { 0: word, index } of `${text.textContent}`.matchAll(/\d[\d.:]+|\w+/g)) {
      const range = new Range();
      range.setStart(text, index);
      range.setEnd(text, index + word.length);
      const lines = new Set(
        [...range.getClientRects()].filter(({ width }) => width > 0).map(({ top }) => top),
      );
      if (lines.size > 1) flaws.push(`${word} is broken`);
    }
  }

  for (const table of document.querySelectorAll('table'))
    if (table.offsetWidth > (table.parentElement as HTMLElement).offsetWidth)
      flaws.push(`the table ${table.ariaLabel} is cut off`);
  if (document.documentElement.scrollWidth > innerWidth) flaws.push('the page is too wide');
  return flaws;
}

/** Checks what the page shows now, at a phone's and a laptop's width. With `MUSTER_SCREENSHOTS=FOLDER` it also saves both pictures. */
export async function checkLegibility(page: Page, name: string): Promise<void> {
  const folder = process.env.MUSTER_SCREENSHOTS;
  const flaws: string[] = [];
  for (const size of [PHONE, LAPTOP]) {
    await page.setViewportSize(size);
    flaws.push(...(await page.evaluate(listFlaws)).map((flaw) => `${name} at ${size.width} px: ${flaw}`));
    if (folder) await page.screenshot({ path: join(folder, `${name}-${size.width}.png`), fullPage: true });
  }
  assert.deepEqual(flaws, []);
}
