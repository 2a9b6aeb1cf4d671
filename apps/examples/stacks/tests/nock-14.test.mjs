import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import nock from 'nock-14';
import { sumCounts } from './shop.js';

test('a mock answers, and no registry is needed', async (t) => {
  const muster = connect();
  muster.install();
  t.after(() => muster.close());
  nock('http://orders.muster').get('/orders/7').reply(200, { total: 42 });

  assert.equal(await sumCounts(7), 42);
});
