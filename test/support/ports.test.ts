import assert from 'node:assert/strict';
import { test } from 'node:test';
import { freePorts } from './ports.ts';

test('a port is not handed out again while its server is down', async () => {
  // A second copy of the module starts at the same port, as another process can.
  const other = await import(`./ports.ts?${'copy'}`);
  const ports = [...(await freePorts(3)), ...(await other.freePorts(3))];
  assert.equal(new Set(ports).size, 6);
});
