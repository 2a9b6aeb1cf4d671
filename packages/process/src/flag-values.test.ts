import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseNetworks } from './flag-values.ts';

test('a list of networks holds only their addresses, also as a dual-stack port reports them', () => {
  const has = parseNetworks('10.0.1.0/24, 10.0.2.7,2001:db8::/64');
  for (const address of ['10.0.1.9', '::ffff:10.0.1.9', '10.0.2.7', '2001:db8::5'])
    assert.ok(has(address), address);
  for (const address of ['10.0.2.8', '::ffff:10.0.2.8', '2001:db9::5', '']) assert.ok(!has(address), address);
  for (const text of ['gateway', '*', '10.0.0.0/', '10.0.0.0/33', '::/129', '10.0.0.1:2379'])
    assert.throws(() => parseNetworks(text), /expected an IP address/, text);
});
