/** The same small service in each of the usual frameworks. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';

/** Returns the order with an id, or throws. */
type FindOrder = (id: string) => object;

const ROUTE = '/orders/:id';
const ADDRESS = { port: 0, host: '127.0.0.1' };
const JSON_TYPE = { 'content-type': 'application/json' };

/** Each loads only its own framework, and turns an exception into the status 500 in that framework's way. */
const SERVERS = {
  async 'node:http'(findOrder: FindOrder): Promise<Server> {
    const server = createServer(({ url = '' }, response) => {
      try {
        const body = JSON.stringify(findOrder(url.slice(url.lastIndexOf('/') + 1)));
        response.writeHead(200, JSON_TYPE).end(body);
      } catch {
        response.writeHead(500).end();
      }
    });
    return server.listen(ADDRESS);
  },

  async Express(findOrder: FindOrder): Promise<Server> {
    const { default: express } = await import('express');
    // In this environment Express logs no exceptions.
    const app = express().set('env', 'test');
    app.get(ROUTE, (request, response) => void response.json(findOrder(request.params.id)));
    return app.listen(ADDRESS);
  },

  async Fastify(findOrder: FindOrder): Promise<Server> {
    const { default: fastify } = await import('fastify');
    const app = fastify();
    app.get<{ Params: { id: string } }>(ROUTE, async (request) => findOrder(request.params.id));
    await app.listen(ADDRESS);
    return app.server;
  },

  async Hono(findOrder: FindOrder): Promise<Server> {
    const [{ Hono }, { serve }] = await Promise.all([import('hono'), import('@hono/node-server')]);
    const app = new Hono().onError((_, context) => context.text('failed', 500));
    app.get(ROUTE, (context) => context.json(findOrder(context.req.param('id'))));
    return serve({ fetch: app.fetch, port: ADDRESS.port, hostname: ADDRESS.host }) as Server;
  },
};

export type Framework = keyof typeof SERVERS;

export const FRAMEWORKS = Object.keys(SERVERS) as readonly Framework[];

/** Resolves with a listening server that answers `GET /orders/ID` in JSON. */
export async function serveOrders(framework: Framework, findOrder: FindOrder): Promise<Server> {
  const server = await SERVERS[framework](findOrder);
  if (!server.listening) await once(server, 'listening');
  return server;
}
