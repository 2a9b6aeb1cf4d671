import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Metrics } from '@muster/gateway';
import { HISTORY_LIMITS } from '@muster/registry';
import { createRuntime } from './assemble-server.ts';
import { createLogger } from './logger.ts';
import { SecurePrng } from './secure-prng.ts';

test('numbers do not repeat between generators or refills, and use all their bits', () => {
  const numbers = [new SecurePrng(), new SecurePrng()].flatMap((prng) =>
    Array.from({ length: 2000 }, () => prng.uint64()),
  );
  assert.equal(new Set(numbers).size, numbers.length);
  assert.equal(
    numbers.reduce((all, each) => all | each),
    2n ** 64n - 1n,
  );
});

test("a server's ids of leases do not come from a generator that its ids of requests reveal", () => {
  const policy = {
    pages: { origins: [], hosts: [], loopbackOnly: true },
    rate: { perSecond: 0, redisUrl: '' },
    clientBytes: 2 ** 20,
    allowsLanes: false,
    tokenFiles: new Map(),
    tokenSecret: undefined,
    secretsKeyFile: undefined,
    webhooks: { urls: [], secrets: [], types: undefined },
    history: { ...HISTORY_LIMITS, eventLimit: 0 },
  };
  const log = createLogger({ level: 'error', format: 'json', outputs: ['stderr'] });
  assert.ok(createRuntime(policy, log, new Metrics()).prng instanceof SecurePrng);
});
