import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Instance } from '@muster/contract';
import { compileSearch, toSearchWord } from './search.ts';

const ODD_ZONE = 'a "b" \\';
const INSTANCES = Object.entries({
  lower: { zone: 'a', tags: ['blue'], url: 'http://db.example:1' },
  upper: { zone: 'A', tags: ['Blue'] },
  spaced: { zone: ODD_ZONE },
  noted: { zone: 'b', metadata: { note: 'was in zone=a once', zone: 'a', team: 'pay' } },
  bare: { metadata: { team: 'payments' }, lane: 'ann' },
}).map(
  ([id, fields]) =>
    ({ id, service: 's', status: 'up', tags: [], metadata: {}, ...fields }) as unknown as Instance,
);

for (const [search, ids] of [
  ['zone=a', 'lower'],
  ['Zone=A', 'upper'],
  ['zone = a', 'lower'],
  ['zone=', 'bare'],
  ['zone==a', 'lower'],
  ['zone!=a', 'upper spaced noted bare'],
  ['zone != a zone!=', 'upper spaced noted'],
  ['tag!=blue team!=pay', 'upper spaced bare'],
  [toSearchWord('zone', ODD_ZONE), 'spaced'],
  ['tag=blue', 'lower'],
  ['tag= zone=b', 'noted'],
  ['host=DB.example', 'lower'],
  ['meta.zone=a', 'noted'],
  ['team=pay', 'noted'],
  ['zome=', ''],
  ['lane=ann', 'bare'],
  ['BLUE', 'lower upper'],
  ['version', ''],
  ['"in zone=a"', 'noted'],
] as const)
  test(`the search ${search} finds ${ids || 'nothing'}`, () => {
    const found = INSTANCES.filter(compileSearch(search));
    assert.equal(found.map(({ id }) => id).join(' '), ids);
  });
