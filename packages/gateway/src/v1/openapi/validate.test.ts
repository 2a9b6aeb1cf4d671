import assert from 'node:assert/strict';
import { test } from 'node:test';
import { json, putJson, testV1 } from '../../../test/v1-harness.ts';

test('a refusal names a bound in plain words', async () => {
  const { ask } = testV1();
  const detail = async (path: string, init?: RequestInit) => (await json(ask(path, init))).detail;
  assert.equal(await detail('/v1/kv?end='), 'query /end: expected at least 1 character');
  assert.equal(await detail('/v1/kv?limit=0'), 'query /limit: expected at least 1');
  assert.equal(await detail('/v1/kv?limit=1001'), 'query /limit: expected at most 1000');
  const start = (body: object) =>
    detail('/v1/services/a/rollout', putJson({ version: '2', ...body }, 'POST'));
  assert.equal(await start({ steps: [5, 0] }), 'body /steps/1: expected more than 0');
  assert.equal(await start({ every: 'soon' }), 'body /every: expected a duration such as 30s, 10m or 2h');
  const tags = Array.from({ length: 5000 }, () => 'a');
  const refused = await detail('/v1/services/a/instances/b', putJson({ tags }, 'PATCH'));
  assert.match(String(refused), /^body \/tags: expected at most \d+ items$/);
});
