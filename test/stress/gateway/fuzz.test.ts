/** A short hunt with one seed, and every seed that once failed. The long one is `npm run fuzz`. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { type MusterCluster, type MusterMember, startMuster } from '../../support/muster.ts';
import { IS_STRESS, SEED } from '../../support/stress.ts';
import { fuzz, MEMBER_FLAGS, replay, TARGETS } from '../../tools/fuzz/runner.ts';

const SHORT_MS = IS_STRESS ? 3000 : 0;
/** A hunt goes on beyond its time until it has tried this many. */
const CASES_MIN = 20;
/** Responses can be mixed up only when connections to instances are reused. */
const PROXY_CASES_MIN = 200;
const seeds = readFileSync(new URL('../../tools/fuzz/seeds.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => line !== '' && !line.startsWith('#'))
  .map((line) => line.split(' ') as [target: string, seed: string]);

describe('almost right input', () => {
  let cluster: MusterCluster;
  let member: MusterMember;
  before(async () => {
    cluster = await startMuster(1, { flags: MEMBER_FLAGS });
    member = cluster.members[0] as MusterMember;
  });
  after(() => cluster?.close());

  for (const [target, seed] of seeds) {
    test(`that once failed: ${target} ${seed}`, () => replay(member, target, seed));
  }

  for (const target of Object.keys(TARGETS)) {
    const seed = String(SEED);
    test(`to ${target}, seed ${seed}`, async () => {
      const least = target === 'proxy' ? PROXY_CASES_MIN : CASES_MIN;
      const { cases, finding } = await fuzz(member, target, seed, SHORT_MS, least);
      assert.equal(finding && `${finding.target} ${finding.seed}: ${finding.error.message}`, undefined);
      assert.ok(cases >= CASES_MIN, `only ${cases} cases`);
    });
  }
});
