import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { closeSync, existsSync, openSync } from 'node:fs';
import { test } from 'node:test';
import { Lifecycle } from './lifecycle.ts';
import type { Logger } from './logger.ts';

for (const [role, expected] of [
  ['member', /disk hangs.*SIGKILL/],
  ['gateway', /^(?!.*disk).*--shutdown-timeout.*second signal/],
] as const) {
  test(`a ${role}'s stop that does not end says so again and again, and names the remedy`, (t) => {
    t.mock.timers.enable({ apis: ['setInterval'] });
    t.mock.method(process, 'on', () => process);
    const warnings: string[] = [];
    const log = { warn: (_: object, text: string) => warnings.push(text) } as unknown as Logger;
    const lifecycle = new Lifecycle(log, role);
    lifecycle.server = { stop: () => new Promise(() => {}) };
    lifecycle.stop(0);
    t.mock.timers.tick(14_000);
    assert.deepEqual([...warnings], []);
    t.mock.timers.tick(16_000);
    assert.equal(warnings.filter((text) => expected.test(text)).length, 2);
  });
}

test('a signal that arrives twice, as under npm or timeout, does not cut the stop short', () => {
  const script = `import { Lifecycle } from '${new URL('lifecycle.ts', import.meta.url)}';
    new Lifecycle({ info() {}, warn() {} }, 'member').server = { stop: async () => {} };
    process.emit('SIGTERM');
    process.emit('SIGTERM');`;
  assert.equal(spawnSync(process.execPath, ['--input-type=module', '-e', script]).status, 0);
});

test('nothing in a server can add a property to all objects', (t) => {
  t.mock.method(process, 'on', () => process);
  new Lifecycle({} as Logger, 'member');
  assert.throws(() => Object.assign(Object.prototype, { added: true }), /not extensible/);
});

test("a library's messages to a full disk do not end a server", { skip: !existsSync('/dev/full') }, (t) => {
  const script = `import { Lifecycle } from '${new URL('lifecycle.ts', import.meta.url)}';
    new Lifecycle({ fatal() {} }, 'member');
    for (let ms = 0; ms < 5; ms++) setTimeout(() => (console.error('failed'), console.log('failed')), ms * 5);`;
  const full = openSync('/dev/full', 'w');
  t.after(() => closeSync(full));
  const { status } = spawnSync(process.execPath, ['--input-type=module', '-e', script], {
    stdio: ['ignore', full, full],
  });
  assert.equal(status, 0);
});
