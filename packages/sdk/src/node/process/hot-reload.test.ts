import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SILENT_LOGGER } from '../../core/events.ts';
import { releaseOlderClients } from './hot-reload.ts';

test('in development a new client releases the open ones, and many that stay connected are reported once', (t) => {
  const { env } = process;
  const warn = t.mock.fn();
  const offs: (() => void)[] = [];
  t.after(() => {
    process.env = env;
    for (const off of offs) off();
  });
  const open = () => {
    const release = t.mock.fn();
    offs.push(releaseOlderClients({ release, isConnected: () => true }, { ...SILENT_LOGGER, warn }));
    return release.mock;
  };

  process.env = { NODE_ENV: 'production' };
  const inProduction = open();
  open();
  process.env = { NODE_ENV: 'development' };
  const closed = open();
  offs.pop()?.();
  const [older, newer] = [open(), open()];
  assert.deepEqual(
    [inProduction, closed, older, newer, warn.mock].map((mock) => mock.callCount()),
    [0, 0, 1, 0, 0],
  );

  for (let edit = 0; edit < 20; edit++) open();
  assert.equal(warn.mock.callCount(), 1);
  assert.match(warn.mock.calls[0]?.arguments[0], /globalThis\.muster \?\?= connect\(\)/);
});
