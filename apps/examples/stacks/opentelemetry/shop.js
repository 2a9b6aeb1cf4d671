import { createServer } from 'node:http';
import { connect } from '@muster/sdk';

const muster = connect();

const server = createServer(async (_request, response) => {
  try {
    const orders = await muster.fetch('http://orders.muster/today');
    response.end(await orders.text());
  } catch (error) {
    response.writeHead(503).end(error.message);
  }
}).listen(process.env.PORT ?? 3000);
await muster.services.register({ name: 'shop', server });
