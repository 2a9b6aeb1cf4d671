import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fc } from '../../../../test/support/fast-check.ts';
import type { KnownInstance } from '../instance/instance.ts';
import { listCalled } from './called-instances.ts';
import { compileRoutes, computeShares, findCatchAll } from './compiled-routes.ts';
import type { Shares } from './shares.ts';

const VERSIONS = ['0.0.2', '0.1.0', '1.0.0', '1.2', 'v1.2.3', '2.0.0-rc.2', '2.0.0-rc.10', '2.0.0', 'blue'];
const RANGES = ['^0', '^0.0', '^0.0.2', '^0.1', '^1', '^1.2.1', '^2', '^2.0.0-rc.3'];
const version = fc.constantFrom(...VERSIONS);
const [zone, tags] = [fc.constantFrom('a', 'b'), fc.subarray(['x', 'y'])];
const metadata = fc.constantFrom({}, { team: 'red' });
const weight = fc.constantFrom(0, 1, 5);

const instance = fc.record(
  { version, zone, tags, metadata, cluster: fc.constant('eu'), status: fc.constantFrom('up', 'up', 'down') },
  { requiredKeys: ['tags', 'metadata', 'status'] },
);
const target = fc.oneof(
  fc.record({ version, weight }),
  fc.record({ weight }),
  fc.record({ version: fc.constantFrom(...RANGES), weight }),
  fc.record({ zone, weight }),
  fc.record({ tag: tags, metadata, version, weight }, { requiredKeys: [] }),
  fc.record({ cluster: fc.constantFrom('eu', 'local'), version }, { requiredKeys: ['cluster'] }),
);
const route = fc.record({
  to: fc.uniqueArray(target, {
    minLength: 1,
    maxLength: 3,
    selector: (own) => JSON.stringify({ ...own, weight: 0 }),
  }),
  condition: fc.constantFrom({}, {}, {}, { headers: {} }, { pathPrefix: '/' }, { pathPrefix: '/beta' }),
});

test("a view's instances are those to which calls give a share", () => {
  const property = fc.property(
    fc.array(route, { maxLength: 2 }),
    fc.array(instance),
    fc.nat(3),
    (drawn, fields, at) => {
      const routes = drawn.map(({ to, condition }) => ({ to, ...condition }));
      const rules = {
        routes,
        canary: (routes[0]?.to[at] as { version?: string } | undefined)?.version,
      } as Shares;
      const instances = fields.map(
        (own, id) => ({ ...own, id: `${id}`, weight: 1, url: 'http://a' }) as KnownInstance,
      );
      const shares = computeShares(findCatchAll(compileRoutes(rules)), instances);
      assert.deepEqual(
        listCalled(rules, instances),
        instances.filter((own) => shares?.has(own)),
      );
    },
  );
  fc.assert(property, { numRuns: 1000 });
});
