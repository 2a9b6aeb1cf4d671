import assert from 'node:assert/strict';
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

test('nothing in a server can add a property to all objects', (t) => {
  t.mock.method(process, 'on', () => process);
  new Lifecycle({} as Logger, 'member');
  assert.throws(() => Object.assign(Object.prototype, { added: true }), /not extensible/);
});
