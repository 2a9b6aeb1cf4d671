import assert from 'node:assert/strict';
import { test } from 'node:test';
import { utf8 } from '@muster/base';
import { JsonMembers } from './json-text.ts';

test('a long name in a replaced duplicate is not paid for again by each json member below it', () => {
  const cpuOf = (above: string, beside: string): number => {
    const junk = `{"${beside}":0,"${above}":[${Array(1000).fill('{"json":1}')}]}`;
    const members = new JsonMembers(utf8(`{"ops":${junk},"ops":[{},{"put":{"json":1e400}}]}`));
    const before = process.cpuUsage();
    assert.equal(members.at('/ops/1/put/json'), '1e400');
    const { user, system } = process.cpuUsage(before);
    return user + system;
  };
  const name = 'a'.repeat(20_000);
  const [short, long] = [cpuOf('a', name), cpuOf(name, 'a')];
  assert.ok(long < 20 * short, `${long} µs against ${short} µs`);
});
