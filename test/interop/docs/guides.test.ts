/** The guides that need grpcio or a browser. `test/system/docs/guides.test.ts` follows the others. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { debianProgram } from '../../support/debian.ts';
import { followGuide } from '../../support/guide.ts';
import { pythonProgram } from '../../support/python.ts';

const python = pythonProgram('python');
const executablePath = debianProgram('chromium-headless-shell');

test('either server of grpc.md answers while the other is stopped', { skip: !python }, async (t) => {
  // The first block installs packages that the tests have already.
  const edit = (text: string) => text.replace(/^```sh\n.*?pip install.*?^```/ms, '');
  const { steps, running, keepRunning, run } = await followGuide(t, 'grpc.md', {
    edit,
    python: python as string,
  });
  assert.deepEqual([steps, running.length], [2, 2]);
  for (const { script, child } of running) {
    await child.stop('SIGTERM');
    assert.equal(await run('node count.mjs'), '7', `without ${script}`);
    await keepRunning(script);
  }
});

test('the page of browsers.md shows instances as they come', { skip: !executablePath }, async (t) => {
  const { running, localize, keepRunning } = await followGuide(t, 'browsers.md');
  const args = ['--no-sandbox', '--disable-gpu', '--disable-background-networking'];
  await using browser = await chromium.launch({ executablePath: executablePath as string, args });
  const page = await browser.newPage();
  await page.goto(localize('http://page.localhost:7878/'));
  await page.locator('pre', { hasText: /^http:\S+$/ }).waitFor();
  await keepRunning(running[0]?.script ?? assert.fail('the guide starts no server'));
  await page.locator('pre', { hasText: /^http:\S+\shttp:\S+$/ }).waitFor();
});
