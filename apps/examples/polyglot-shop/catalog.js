// Knows the products. It registers itself with the SDK.
import { createServer } from 'node:http';
import { connect } from '@muster/sdk';

const products = [
  { id: 1, name: 'tea', cents: 450 },
  { id: 2, name: 'teapot', cents: 2900 },
];

const server = createServer(({ url }, response) => {
  const found = url === '/products' ? products : products.find(({ id }) => url === `/products/${id}`);
  response.statusCode = found ? 200 : 404;
  response.setHeader('content-type', 'application/json');
  response.end(JSON.stringify(found ?? { detail: 'no such product' }));
}).listen(0);

await connect().services.register({ name: 'catalog', server });
