import { createServer } from 'node:http';
import { connect } from '@muster/sdk';
import { createServer as createVite } from 'vite';

const { PORT = 3000, TOKEN_TTL = '10m', MUSTER_ENDPOINTS = 'http://127.0.0.1:2379' } = process.env;
const muster = connect(); // logs in with MUSTER_USER and MUSTER_PASSWORD

async function sendToken(response) {
  // A real backend checks its visitor's session here, and chooses the scope by it.
  try {
    const scope = { services: ['orders'], prefixes: ['flags/'], ttl: TOKEN_TTL };
    const { token } = await muster.auth.createToken(scope);
    response.writeHead(200, { 'content-type': 'text/plain', 'cache-control': 'no-store' }).end(token);
  } catch (error) {
    console.error(`no token: ${error.message}`);
    response.writeHead(503).end();
  }
}

const server = createServer((request, response) => {
  if (request.method === 'POST' && request.url === '/muster-token') sendToken(response);
  else vite.middlewares(request, response);
});
const vite = await createVite({
  server: { middlewareMode: true, hmr: { server } },
  define: { 'import.meta.env.MUSTER_ENDPOINTS': JSON.stringify(MUSTER_ENDPOINTS) },
});
server.listen(PORT, 'localhost', () => console.log(`the page is at http://localhost:${PORT}`));
