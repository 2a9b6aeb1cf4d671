import { serve } from '@hono/node-server';
import { serveStatic } from '@hono/node-server/serve-static';
import { connect, MusterError } from '@muster/sdk';
import { Hono } from 'hono';

const muster = connect();
muster.cluster(); // stays connected, so that status() knows the registry's address

async function ask(service) {
  const response = await muster.fetch(`http://${service}.muster/`);
  return response.text();
}

const app = new Hono();
app.get('/today', async (c) => c.text(`${await ask('orders')}\n${await ask('payments')}\n`));
app.get('/', serveStatic({ path: 'index.html' }));
app.get('/sdk.js', (c) => {
  const { endpoint } = muster.status();
  return endpoint ? c.redirect(`${endpoint}/sdk.js`) : c.text('the registry is away\n', 503);
});
app.onError((error, c) => c.text(`${error.message}\n`, error instanceof MusterError ? 503 : 502));
serve({ fetch: app.fetch, port: process.env.PORT ?? 3000 }, ({ port }) => {
  console.log(`the shop is at http://localhost:${port}`);
});
