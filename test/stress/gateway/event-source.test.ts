/** A browser's own `EventSource` on each kind of stream of `/v1/watch`, while its member cannot serve it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { chromium } from 'playwright-core';
import { debianProgram } from '../../support/debian.ts';
import { type MusterMember, startMuster } from '../../support/muster.ts';
import { until } from '../../support/until.ts';

const CHROMIUM = debianProgram('chromium');
const SELECTIONS = ['key=lamp', 'prefix=lamp', 'service=lamp', 'config=lamp'];

test('an EventSource outlasts a lost majority and a delayed stop, and misses nothing', {
  skip: !CHROMIUM,
}, async (t) => {
  const cluster = await startMuster(2, {
    listFlags: (index) => (index === 0 ? ['--shutdown-delay=4s'] : []),
  });
  t.after(() => cluster.close());
  const [member, other] = cluster.members as [MusterMember, MusterMember];
  const browser = await chromium.launch({ executablePath: CHROMIUM as string, args: ['--no-sandbox'] });
  t.after(() => browser.close());
  const page = await browser.newPage();
  await page.goto(`${member.clientUrl}/version`);

  const seen = SELECTIONS.map((): string[] => []);
  await page.exposeFunction('note', (index: number, event: string) => seen[index]?.push(event));
  await page.evaluate((selections) => {
    const { note } = globalThis as unknown as { note(index: number, event: string): void };
    for (const [index, selection] of selections.entries()) {
      const source = new EventSource(`/v1/watch?${selection}`);
      for (const type of ['subscribed', 'change', 'config', 'end'])
        source.addEventListener(type, ({ data }) => note(index, `${type} ${data}`));
    }
  }, SELECTIONS);
  const awaitAll = (pattern: RegExp) =>
    until(() => {
      for (const events of seen) assert.match(events.join('\n'), pattern);
    });

  const write = async ({ clientUrl }: MusterMember, zone: string) => {
    const body = JSON.stringify({ url: 'http://127.0.0.1:1', ttl: 600, zone });
    const options = { method: 'PUT', body, headers: { 'content-type': 'application/json' } };
    for (const path of ['kv/lamp', 'services/lamp/instances/a', 'configs/lamp'])
      await until(async () => (await fetch(`${clientUrl}/v1/${path}`, options)).ok);
  };
  // The first `end` is that of the open stream, and the second answers a reconnection.
  const REFUSED = /^end [\s\S]*^end /m;
  await awaitAll(/^subscribed/m);

  await other.stop('SIGKILL');
  await until(() => assert.match((seen[0] as string[]).join('\n'), REFUSED));
  await other.start();
  await write(other, 'after-the-outage');
  await awaitAll(/after-the-outage/);

  for (const events of seen) events.length = 0;
  const restarted = member.stop('SIGTERM').then(() => member.start());
  await Promise.all([write(other, 'during-the-stop'), restarted]);
  await awaitAll(/during-the-stop/);
  await write(other, 'after-the-stop');
  await awaitAll(/after-the-stop/);
});
