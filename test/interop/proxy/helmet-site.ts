/** A site with forms, cookies and a login, on Express with helmet's default headers, and a user's visit to that site. */
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createRequire } from 'node:module';
import { text } from 'node:stream/consumers';
import type { BrowserContext } from 'playwright-core';
import { listen } from '../../support/musterd-proxy.ts';
import { projectWith } from '../../support/npm.ts';
import { IS_STRESS, sampleCases } from '../../support/stress.ts';

type Request = IncomingMessage & { query: Record<string, string> };
type Response = ServerResponse &
  Record<'send' | 'type' | 'redirect' | 'cookie' | 'clearCookie', (...values: unknown[]) => Response>;

const HOME = `<link rel="icon" href="data:,">
<form action="/done"><input name="q" value="a b&ü"><button>search</button></form>
<form action="/order" method="post"><input name="item" value="tea & ü"><button>order</button></form>
<form action="/moved" method="post" enctype="multipart/form-data"><input type="file" name="f"><button>upload</button></form>
<form action="/logout" method="post"><button>logout</button></form>
<a href="/login?step=ask">login</a> <a href="/login?step=return">renew</a>`;

/** The proxy adds the first two headers, and the next two concern one connection. */
const MAY_DIFFER = /^(?:via|muster-service|(?:proxy-)?connection|keep-alive|date)$/;
const filterHeaders = (headers: object) =>
  Object.fromEntries(Object.entries(headers).filter(([name]) => !MAY_DIFFER.test(name)));

/** The login provider gets the host name `providerHost`, which the browser must resolve to loopback. */
export async function startSite(providerHost: string) {
  const require = createRequire(`${await projectWith('express@5.3.0', 'helmet@9.0.0')}/`);
  const provider = await listen(
    createServer(({ method, url = '' }, response) => {
      const { pathname, searchParams } = new URL(url, 'http://provider');
      if (method === 'GET' && pathname !== '/return')
        response
          .setHeader('content-type', 'text/html')
          .end('<form method="post"><button>allow</button></form>');
      else response.writeHead(302, { location: `${searchParams.get('back')}?code=7` }).end();
    }),
  );
  const routes: Record<string, (request: Request, response: Response) => unknown> = {
    '/': (_, response) =>
      response
        .cookie('strict', '1', { sameSite: 'strict' })
        .cookie('lax', '2', { sameSite: 'lax' })
        .send(HOME),
    '/done': (_, response) => response.send('<link rel="icon" href="data:,"><h1>done</h1>'),
    '/moved': (_, response) => response.redirect(307, '/order'),
    '/order': (_, response) => response.cookie('cart', 'a, b', { path: '/done' }).redirect(303, '/done'),
    '/login': ({ query, headers }, response) => {
      const location = `http://${providerHost}:${provider.port}/${query.step}?back=http://${headers.host}/callback`;
      response.writeHead(302, { location }).end();
    },
    '/callback': (_, response) =>
      response.cookie('session', 'ann', { httpOnly: true, secure: true }).redirect('/done'),
    '/logout': (_, response) => response.clearCookie('session').redirect(303, '/done'),
    '/worker.js': (_, response) =>
      response.type('js').send('onfetch = (event) => event.respondWith(fetch(event.request));'),
  };
  const requests: object[] = [];
  const app = require('express')().use(require('helmet')());
  for (const [path, respond] of Object.entries(routes))
    app.all(path, async (request: Request, response: Response) => {
      const { method, url, headers } = request;
      const body = await text(request);
      // The browser decides when it looks for a new version of a service worker.
      if (path !== '/worker.js') requests.push({ method, url, headers: filterHeaders(headers), body });
      respond(request, response);
    });
  return { requests, ...(await listen(createServer(app))) };
}

/** Uses every form and login of the site at `host`, and returns what both ends have seen, with a placeholder for that host. */
export async function visitSite(context: BrowserContext, host: string, requests: object[]): Promise<unknown> {
  const page = await context.newPage();
  const responses: Promise<object>[] = [];
  const pages: object[] = [];
  page.on('response', (response) => {
    const head = { url: response.url(), status: response.status() };
    if (!head.url.startsWith(`http://${host}/`)) return;
    responses.push(response.allHeaders().then((headers) => ({ ...head, headers: filterHeaders(headers) })));
  });
  const use = async (name: string) => {
    await page.goto(`http://${host}/`);
    const file = { name: 'ü.txt', mimeType: 'text/plain', buffer: Buffer.alloc(70_000, 'a') };
    if (name === 'upload') await page.setInputFiles('[type=file]', file);
    await page.getByText(name).press('Enter');
    if (name === 'login') await page.getByText('allow').press('Enter');
    const shown = await page.locator('h1, pre').textContent();
    if (shown !== 'done') throw new Error(`${name} has failed at ${host}: ${shown}`);
    const cookies = (await context.cookies()).map(({ domain, ...cookie }) => JSON.stringify(cookie));
    pages.push({ url: page.url(), cookies: cookies.sort() });
    await Promise.all(responses);
  };
  for (const name of sampleCases(['login', 'upload', 'logout', 'search', 'order', 'renew'], 3))
    await use(name);
  page.removeAllListeners('response');
  const seen = JSON.stringify({ requests, responses: await Promise.all(responses), pages });
  if (IS_STRESS) {
    await page.evaluate(
      `navigator.serviceWorker.register('/worker.js').then(() => navigator.serviceWorker.ready)`,
    );
    await use('login');
  }
  requests.length = 0;
  return JSON.parse(seen.replaceAll(host, 'HOST').replace(/FormBoundary\w{16}/g, 'BOUNDARY'));
}
