import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@muster/sdk';
import { HttpResponse, http } from 'msw';
import { setupServer } from 'msw/node';
import { sumCounts } from './shop.js';

test('a mock answers, and no registry is needed', async (t) => {
  const muster = connect();
  muster.install();
  const server = setupServer(
    http.get('http://orders.muster/orders/:id', () => HttpResponse.json({ total: 42 })),
  );
  server.listen();
  t.after(() => server.close());
  t.after(() => muster.close());

  assert.equal(await sumCounts(7), 42);
});
