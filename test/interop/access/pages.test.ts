/** What pages in a real browser can do to a member on the same machine. */
import assert from 'node:assert/strict';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import { type Browser, chromium, type Page } from 'playwright-core';
import { debianProgram } from '../../support/debian.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { freePorts } from '../../support/ports.ts';
import { until } from '../../support/until.ts';

const CHROMIUM = debianProgram('chromium');
const FLAGS = ['--headless', '--no-sandbox', '--disable-gpu', '--disable-background-networking'];

describe('pages in a browser', { skip: CHROMIUM === undefined }, () => {
  let cluster: MusterCluster;
  let browser: Browser;
  let site: Server;
  let member: string;

  /** A page of a web server of this machine, under whatever name. */
  const open = async (host: string, server = site): Promise<Page> => {
    const page = await browser.newPage();
    await page.goto(`http://${host}:${(server.address() as AddressInfo).port}/`);
    return page;
  };
  const stored = async (): Promise<string> => {
    const answer = await fetch(`${member}/v1/kv?prefix=`, { headers: { accept: 'application/json' } });
    return answer.text();
  };
  const refusals = async (): Promise<number> => {
    const metrics = await (await fetch(`${member}/metrics`)).text();
    return Number(/^muster_refused_total\{reason="origin"\} (\d+)/m.exec(metrics)?.[1] ?? 0);
  };

  before(async () => {
    site = createServer((_, res) =>
      res.setHeader('content-type', 'text/html').end('<!doctype html><p>A page'),
    );
    await new Promise<void>((resolve) => site.listen(0, '127.0.0.1', resolve));
    cluster = await startMuster(1);
    member = cluster.endpoints[0] as string;
    // Every name of the internet is this machine: it is what rebinding does to one.
    const resolver = '--host-resolver-rules=MAP *.example 127.0.0.1';
    browser = await chromium.launch({ executablePath: CHROMIUM ?? '', args: [...FLAGS, resolver] });
  });
  after(async () => {
    await browser?.close();
    await cluster?.close();
    site?.close();
  });

  test('a foreign page can neither write nor read, by whatever a browser lets it send', async () => {
    await fetch(`${member}/v1/kv/secret`, { method: 'PUT', body: 'stolen = 1' });
    const page = await open('evil.example');
    const seen = await page.evaluate(async (target) => {
      const put = JSON.stringify({ key: btoa('hacked'), value: btoa('1') });
      const user = JSON.stringify({ name: 'root', password: 'mine' });
      const seen: string[] = [];
      const fetched = (path: string, init?: RequestInit) =>
        fetch(target + path, init).then(
          (answer) => seen.push(`${path}: ${answer.type} ${answer.status}`),
          () => {},
        );
      const socket = (path: string) =>
        new Promise<void>((resolve) => {
          const ws = new WebSocket(target.replace('http', 'ws') + path);
          ws.onopen = () => resolve(void seen.push(`${path}: open`));
          ws.onclose = () => resolve();
        });
      const frame = (html: string) =>
        new Promise<void>((resolve) => {
          const element = document.createElement('iframe');
          element.setAttribute('sandbox', 'allow-scripts allow-forms');
          element.srcdoc = html;
          addEventListener('message', () => resolve(), { once: true });
          document.body.append(element);
        });
      await fetched('/v3/kv/put', { method: 'POST', body: put });
      await fetched('/v3/kv/range', { method: 'POST', body: '{"key":"AA==","range_end":"AA=="}' });
      await fetched('/v1/kv/secret');
      await fetched('/v1/kv/hacked', { method: 'PUT', body: '1' });
      for (const path of ['/v3/kv/put', '/v3beta/kv/put', '/v3/kv/put/../put']) {
        await fetch(target + path, { method: 'POST', mode: 'no-cors', body: put });
      }
      await fetch(`${target}/v3/auth/user/add`, { method: 'POST', mode: 'no-cors', body: user });
      await socket('/v3/kv/put');
      await socket('/v1/watch');
      await new Promise((resolve) => {
        const events = new EventSource(`${target}/v1/watch?prefix=`);
        events.onopen = () => resolve(seen.push('event stream: open'));
        events.onerror = resolve;
      });
      await new Promise((resolve) => {
        const script = document.createElement('script');
        script.src = `${target}/v1/kv/secret`;
        script.onload = script.onerror = resolve;
        document.head.append(script);
      });
      if ('stolen' in globalThis) seen.push('the value ran as a script');
      await frame(
        `<script>fetch('${target}/v3/kv/put', { method: 'POST', mode: 'no-cors', body: '${put}' })
          .finally(() => parent.postMessage('done', '*'))</script>`,
      );
      return seen;
    }, member);
    assert.deepEqual(seen, []);
    const [form] = await Promise.all([
      page.waitForResponse(`${member}/v3/kv/put`),
      page.evaluate((target) => {
        const form = document.createElement('form');
        Object.assign(form, { action: `${target}/v3/kv/put`, method: 'post', enctype: 'text/plain' });
        const input = document.createElement('input');
        Object.assign(input, { name: '{"key":"aGFja2Vk","value":"MQ==","x":"', value: '"}' });
        form.append(input);
        document.body.append(form);
        form.submit();
      }, member),
    ]);
    assert.equal(form.status(), 403);
    assert.match(
      await form.text(),
      /"http:\/\/evil\.example:\d+" are not allowed to call .*--cors=http:\/\/evil\.example/,
    );
    assert.doesNotMatch(await stored(), /hacked/);
    const users = await fetch(`${member}/v3/auth/user/list`, { method: 'POST', body: '{}' });
    assert.doesNotMatch(await users.text(), /"root"/);
    await page.close();
  });

  test('a foreign page cannot wait for a change, even where the browser does not name it', async () => {
    const isRefused = async (url: string, how: 'fetch' | 'iframe' | 'a'): Promise<boolean> => {
      const [page, before] = [await open('evil.example'), await refusals()];
      const followed = how === 'a' && page.waitForResponse((response) => response.url().includes('/v1/'));
      await page.evaluate(
        async ([url, how]) => {
          const hidden = { referrerPolicy: 'no-referrer' } as const;
          if (how === 'fetch') return void (await fetch(url, { mode: 'no-cors', ...hidden }).catch(() => {}));
          const element = Object.assign(document.createElement(how), { src: url, href: url, ...hidden });
          document.body.append(element);
          if (how === 'a') setTimeout(() => element.click());
          else await new Promise((resolve) => element.addEventListener('load', resolve));
        },
        [url, how] as const,
      );
      await followed;
      await page.close();
      return (await refusals()) > before;
    };
    // Browsers send `Sec-Fetch-Site` only to secure origins, which include the member's address but not the second.
    for (const target of [member, member.replace('127.0.0.1', '[::ffff:127.0.0.1]')]) {
      const refused = [
        await isRefused(`${target}/v1/kv?prefix=a`, 'fetch'),
        await isRefused(`${target}/v1/kv?prefix=a&wait=1ms`, 'iframe'),
        await isRefused(`${target}/v1/watch?prefix=a`, 'a'),
        await isRefused(`${target}/v1/kv?prefix=a`, 'a'),
      ];
      assert.deepEqual(refused, [true, true, true, false], target);
    }
  });

  test('a foreign page cannot have the browser read ahead for it', async () => {
    const [page, before] = [await open('evil.example'), await refusals()];
    await page.evaluate((url) => {
      const text = JSON.stringify({ prefetch: [{ urls: [url] }] });
      document.body.append(
        Object.assign(document.createElement('script'), { type: 'speculationrules', text }),
      );
    }, `${member}/v1/kv?prefix=a`);
    // A page hears nothing of its prefetches.
    await until(async () => (await refusals()) !== before);
    await page.close();
  });

  test('a foreign page cannot tell from a download that a key exists', async () => {
    await fetch(`${member}/v1/kv/binary`, { method: 'PUT', body: new Uint8Array([255, 254]) });
    for (const target of [member, member.replace('127.0.0.1', '[::ffff:127.0.0.1]')]) {
      const page = await open('evil.example');
      const outcome = Promise.race([
        page.waitForEvent('download').then(() => 'downloaded'),
        page.waitForURL(/binary$/).then(
          () => 'shown',
          () => 'downloaded',
        ),
      ]);
      await page.evaluate((url) => void setTimeout(() => location.assign(url)), `${target}/v1/kv/binary`);
      assert.equal(await outcome, 'shown', target);
      await page.close();
    }
    assert.equal(
      (await fetch(`${member}/v1/kv/binary`)).headers.get('content-type'),
      'application/octet-stream',
    );
  });

  test('a page that had its own name point here gets nothing', async () => {
    const page = await browser.newPage();
    const { port } = new URL(member);
    const answer = await page.goto(`http://evil.example:${port}/v1/kv/secret`);
    assert.equal(answer?.status(), 421);
    assert.match((await answer?.text()) ?? '', /--host-whitelist/);
    await page.close();
  });

  test('nor does it at a member on all addresses, whatever headers it sets, while a page at its address works', async (t) => {
    const [port] = await freePorts(1);
    // The site serves its page, and then the same name and port lead to the member.
    const before = createServer((_, res) => res.setHeader('content-type', 'text/html').end('<p>A page'));
    await new Promise<void>((resolve) => before.listen(port, '127.0.0.1', resolve));
    const [foreign, byAddress] = [await open('evil.example', before), await open('127.0.0.1', before)];
    await new Promise((resolve) => before.close(resolve).closeAllConnections());
    const own = await startMuster(1, { flags: [`--listen-client-urls=http://0.0.0.0:${port}`] });
    t.after(() => own.close());
    const tryAll = async (page: Page) => {
      const seen = await page.evaluate(async () => {
        const headers = {
          'user-agent': 'node',
          'accept-language': '',
          'accept-encoding': 'gzip, br',
          'sec-fetch-mode': 'cors',
          'x-forwarded-proto': 'http',
        };
        const write = await fetch('/v1/kv/key', { method: 'PUT', body: 'value' });
        const read = await fetch('/v1/kv/key', { headers });
        const opens = await new Promise((resolve) => {
          const socket = new WebSocket(`ws://${location.host}/v3/watch`);
          socket.onopen = () => resolve(true);
          socket.onclose = () => resolve(false);
        });
        return [write.status, read.status, opens];
      });
      await page.close();
      return seen;
    };
    assert.deepEqual(await tryAll(foreign), [421, 421, false]);
    assert.deepEqual(await tryAll(byAddress), [201, 200, true]);
  });

  test('a page of this machine works with keys, their tags, and sockets', async () => {
    const page = await open('localhost');
    const result = await page.evaluate(async (target) => {
      const url = `${target}/v1/kv/page`;
      const put = await fetch(url, { method: 'PUT', body: 'one', headers: { 'if-none-match': '*' } });
      const tag = put.headers.get('etag') ?? '';
      const headers = { 'if-match': tag, authorization: 'Bearer none', 'x-timeout': '5s', traceparent: 'x' };
      const next = await fetch(url, { method: 'PUT', body: 'two', headers });
      const read = await fetch(url);
      const old = await fetch(`${target}/v3/kv/range`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ key: btoa('page') }),
      });
      const opened = await new Promise((resolve) => {
        const ws = new WebSocket(`${target.replace('http', 'ws')}/v1/watch`, ['watch.v1+json']);
        ws.onopen = () => resolve(true);
        ws.onclose = () => resolve(false);
      });
      return {
        statuses: [put.status, next.status, read.status, old.status],
        value: await read.text(),
        tagged: tag !== '' && read.headers.get('etag') !== tag,
        cursor: read.headers.get('x-store-cursor') !== null,
        opened,
      };
    }, member);
    assert.deepEqual(result, {
      statuses: [201, 200, 200, 200],
      value: 'two',
      tagged: true,
      cursor: true,
      opened: true,
    });
    await page.close();
  });
});
