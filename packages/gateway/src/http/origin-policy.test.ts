import assert from 'node:assert/strict';
import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import { describe, test } from 'node:test';
import { Refusals } from '@muster/admission';
import { ManualClock } from '@muster/base/testing';
import { listensOnLoopback, normalOrigin, OriginPolicy, type OriginRules } from './origin-policy.ts';
import { RequestChecks } from './request-checks.ts';

type Case = readonly [
  what: string,
  headers: IncomingHttpHeaders,
  status: 403 | 421 | undefined,
  socket?: object,
];

const LOCAL = { localAddress: '127.0.0.1', localPort: 2379 };
const REMOTE = { localAddress: '10.0.0.11', localPort: 2379 };
const host = 'muster.example:2379';
const origin = 'http://muster.example:2379';
/** Such a server accepts every host, so only the origin decides. */
const WITH_LOGINS = { requiresLogin: () => true };

function checked(rules: Partial<OriginRules>, usual: object, cases: readonly Case[]): void {
  for (const [what, headers, status, socket = usual] of cases) {
    const refusal = new OriginPolicy(rules).check(headers, socket as Socket);
    assert.equal(refusal?.status, status, `${what}: ${refusal?.text}`);
  }
}

describe('which web pages may call', () => {
  test('without any flag, a server with logins that others reach', () => {
    const memberUrls = () => ['http://10.0.0.12:2379', 'https://m3.example:443', 'unix:///run/muster'];
    checked({ ...WITH_LOGINS, memberUrls }, REMOTE, [
      ['a program', { host }, undefined],
      ['a program without a host', {}, undefined],
      ['any host name', { host: 'other.example' }, undefined],
      ['the own page', { host, origin }, undefined],
      ['the own page, names in capitals', { host: 'MUSTER.example:2379', origin }, undefined],
      ['another port of the host', { host, origin: 'http://muster.example:3000' }, 403],
      ['a foreign page', { host, origin: 'https://evil.example' }, 403],
      ['a name that begins alike', { host, origin: 'http://muster.example:2379.evil.example' }, 403],
      ['a name that ends alike', { host, origin: 'http://evil-muster.example:2379' }, 403],
      ['a sandboxed frame', { host, origin: 'null' }, 403],
      ['a frame of a host called null', { host: 'null', origin: 'null' }, 403],
      ['a file', { host, origin: 'file://' }, 403],
      ['an extension', { host, origin: 'chrome-extension://abcdefgh' }, 403],
      ['two origins', { host, origin: `${origin}, http://evil.example` }, 403],
      ['an empty origin', { host, origin: '' }, 403],
      ['a page of this machine', { host: 'localhost:2379', origin: 'http://localhost:5173' }, 403, LOCAL],
      ["a member's page", { host, origin: 'http://10.0.0.12:2379' }, undefined],
      ["a member's page without the default port", { host, origin: 'https://m3.example' }, undefined],
      ["a member's name with another scheme", { host, origin: 'http://m3.example' }, 403],
      [
        'the own page over IPv6',
        { host: '[2001:db8::1]:2379', origin: 'http://[2001:db8::1]:2379' },
        undefined,
      ],
      ['another address over IPv6', { host: '[2001:db8::1]:2379', origin: 'http://[2001:db8::2]:2379' }, 403],
    ]);
  });

  test('a server without logins, under a name that a site has pointed at it', () => {
    const evil = 'evil.example:2379';
    const browser = {
      'user-agent': 'Mozilla/5.0',
      'accept-language': 'en',
      'accept-encoding': 'gzip, deflate',
    };
    const page = { ...browser, host: evil };
    const socket = { ...page, upgrade: 'websocket' };
    const rules = { memberUrls: () => ['http://m1.example:2379'], origins: ['http://ok.example:2379'] };
    checked(rules, REMOTE, [
      ['its GET', page, 421],
      ['its write', { host: evil, origin: `http://${evil}` }, 421],
      ['its socket', { ...socket, origin: `http://${evil}` }, 421],
      ['through a published port', page, 421, LOCAL],
      ['through a proxy and a Unix socket', page, 421, {}],
      ['posing as curl', { ...page, 'user-agent': 'curl/8', 'accept-language': '' }, 421],
      ['posing as Node', { ...page, 'user-agent': 'node', 'accept-language': '*' }, 421],
      ['posing as PowerShell', { ...page, 'user-agent': 'Mozilla/5.0 PowerShell/7' }, 421],
      ['posing as a proxy', { ...page, 'x-forwarded-proto': 'https', 'x-forwarded-host': 'm1.example' }, 421],
      ['a POST from its page with TLS', { ...page, origin: `https://${evil}` }, 421],
      ...[
        'evil.example.',
        'svc.evil.example',
        'a.local.evil.example',
        '10.0.0.1.evil.example',
        'a.m1.example',
      ].map((host): Case => [host, { ...browser, host }, 421]),
      ...[
        '10.0.0.11',
        '[::1]:1',
        'muster',
        'm.ns.svc',
        'm.ns.svc.cluster.local.',
        'M.internal',
        'm1.example',
        'ok.example',
      ].map((host): Case => [host, { ...browser, host }, undefined]),
      ['behind a proxy with TLS', { ...page, 'sec-fetch-site': 'same-origin' }, undefined],
      [
        'an old browser there',
        { ...page, origin: `https://${evil}`, 'x-forwarded-proto': 'https' },
        undefined,
      ],
      ['a socket there', { ...socket, origin: `https://${evil}` }, undefined],
      ['Python', { host, 'user-agent': 'python-requests/2', 'accept-encoding': 'gzip, deflate' }, undefined],
      ['PowerShell', { host, 'user-agent': 'Mozilla/5.0 (Windows NT) WindowsPowerShell/5.1' }, undefined],
      ['Node', { host, 'accept-language': '*', 'sec-fetch-mode': 'cors' }, undefined],
      ['Deno', { host, 'accept-language': '*', 'accept-encoding': 'gzip,br' }, undefined],
    ]);
    checked({ loopbackOnly: true }, REMOTE, [['at a port for metrics', page, 421]]);
    checked(WITH_LOGINS, REMOTE, [['with logins', page, undefined]]);
    checked({ hosts: ['*'] }, REMOTE, [['with every host allowed', page, undefined]]);
  });

  test('a server that only this machine reaches', () => {
    const memberUrls = () => ['http://m1.example:2379'];
    checked({ memberUrls, loopbackOnly: true }, LOCAL, [
      ['a program', { host: '127.0.0.1:2379' }, undefined],
      ['a health check over HTTP/1.0', {}, undefined],
      ['one over HTTP/1.1, which wants a host, if only an empty one', { host: '' }, undefined],
      ['localhost', { host: 'localhost:2379' }, undefined],
      ['localhost in full, in capitals', { host: 'LocalHost.:2379' }, undefined],
      ['a name below localhost', { host: 'muster.localhost' }, undefined],
      ['IPv6', { host: '[::1]:2379' }, undefined],
      ['any address', { host: '192.168.1.7:2379' }, undefined],
      ['a name that a member advertises', { host: 'M1.example:2379' }, undefined],
      [
        'a page at 127.0.0.1, mapped to IPv6',
        { host: 'localhost', origin: 'http://[::ffff:7f00:1]' },
        undefined,
      ],
      ...['::ffff:7f1:1', '::ffff:7f:1', '::ffff:7f00:1:1', '::ffff:7f00'].map(
        (address): Case => [
          `a page at ${address}`,
          { host: 'localhost', origin: `http://[${address}]` },
          403,
        ],
      ),
      [
        'a page that had its name point here',
        { host: 'evil.example:2379', origin: 'http://evil.example:2379' },
        421,
      ],
      ['its reading, which names no origin', { host: 'evil.example:2379' }, 421],
      ['a name that begins as localhost', { host: 'localhost.evil.example' }, 421],
      ['a name that begins as an address', { host: '127.0.0.1.evil.example' }, 421],
      ['a name of one word', { host: 'x' }, 421],
      ['what nginx calls its upstream', { host: 'my_members', connection: 'close' }, undefined],
      ['another name over the same', { host: 'evil.example', connection: 'close' }, 421],
      ['a page that comes that way', { host: 'x', connection: 'close', origin: 'http://evil.example' }, 403],
      ['a dot', { host: '.' }, 421],
      ['another name over TLS', { host: 'evil.example' }, undefined, { ...LOCAL, encrypted: true }],
      ['another name over the HTTP/2 of a proxy', { ':method': 'GET', host: 'evil.example' }, 421],
      ['another name by a Unix socket', { host: 'muster.example' }, undefined, {}],
      ['a port for metrics that others reach', { host: 'm1.lan:2381' }, undefined, REMOTE],
      ['a page of this machine', { host: 'localhost:2379', origin: 'http://localhost:5173' }, undefined],
      ['by address', { host: '127.0.0.1:2379', origin: 'http://127.0.0.1:5173' }, undefined],
      ['another address of it', { host: '127.0.0.1:2379', origin: 'https://127.1.2.3' }, undefined],
      ['by IPv6', { host: '127.0.0.1:2379', origin: 'http://[::1]:5173' }, undefined],
      ['by a name below localhost', { host: '127.0.0.1:2379', origin: 'http://shop.localhost' }, undefined],
      ['a foreign page', { host: 'localhost:2379', origin: 'https://evil.example' }, 403],
      ['a name that ends alike', { host: 'localhost:2379', origin: 'http://evillocalhost' }, 403],
      ['a page of the local network', { host: 'localhost:2379', origin: 'http://192.168.1.7' }, 403],
    ]);
  });

  test('listed origins and hosts', () => {
    const origins = ['https://ok.example', 'http://[2001:db8::1]:80'].map(
      (one) => normalOrigin(one) as string,
    );
    checked({ origins, hosts: ['Muster.example', '::1'], loopbackOnly: false }, REMOTE, [
      ['a listed origin', { host, origin: 'https://ok.example' }, undefined],
      ['written otherwise', { host, origin: 'HTTPS://OK.example:443' }, undefined],
      ['over IPv6', { host, origin: 'http://[2001:db8::1]' }, undefined],
      ['with another scheme', { host, origin: 'http://ok.example' }, 403],
      ['a name below it', { host, origin: 'https://a.ok.example' }, 403],
      ['the own page', { host, origin }, undefined],
      ['IPv6', { host: '[::1]:2379' }, undefined],
      ['an address that is not listed', { host: '10.0.0.11:2379' }, 421],
      ['no host, as in the health checks of HAProxy', {}, undefined],
      ['another name over TLS', { host: 'x.example' }, undefined, { ...REMOTE, encrypted: true }],
    ]);
    checked({ hosts: ['muster.example'], loopbackOnly: true }, LOCAL, [
      ['a listed host', { host }, undefined],
      ['an address', { host: '127.0.0.1' }, undefined],
      ['another name', { host: 'evil.example' }, 421],
    ]);
    checked({ origins: ['*'], hosts: ['*'], loopbackOnly: true }, LOCAL, [
      ['every page', { host: 'evil.example', origin: 'https://evil.example' }, undefined],
      ['a sandboxed frame', { host: '127.0.0.1', origin: 'null' }, undefined],
      ['an image', { host: '127.0.0.1', 'sec-fetch-site': 'cross-site' }, undefined],
    ]);
  });

  test('what a page embeds is fetched without an origin, links are followed', () => {
    const embeds = { host: 'localhost:2379', 'sec-fetch-site': 'cross-site', 'sec-fetch-mode': 'no-cors' };
    checked({ loopbackOnly: true }, LOCAL, [
      ['a script of a foreign page', { ...embeds, referer: 'https://evil.example/' }, 403],
      ['of one that does not say who it is', embeds, 403],
      [
        'of another port',
        { ...embeds, 'sec-fetch-site': 'same-site', referer: 'http://localhost:5173/a' },
        undefined,
      ],
      ['a link', { ...embeds, 'sec-fetch-mode': 'navigate', referer: 'https://wiki.example/' }, undefined],
      [
        'a link that opens a window',
        { ...embeds, 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': 'document' },
        undefined,
      ],
      ...['iframe', 'frame', 'embed', 'object'].map((dest): Case => {
        const frame = { ...embeds, 'sec-fetch-mode': 'navigate', 'sec-fetch-dest': dest };
        return [`in an ${dest} of a foreign page`, { ...frame, referer: 'https://evil.example/' }, 403];
      }),
      [
        'in a frame of another port',
        { ...embeds, 'sec-fetch-dest': 'iframe', referer: 'http://localhost:3000/' },
        undefined,
      ],
      [
        'an address that was typed',
        { ...embeds, 'sec-fetch-site': 'none', 'sec-fetch-mode': 'navigate' },
        undefined,
      ],
      ['what the browser fetches by itself', { ...embeds, 'sec-fetch-site': 'none' }, 403],
      ...['none', 'cross-site'].map((site): Case => {
        const link = { ...embeds, 'sec-fetch-site': site, 'sec-fetch-mode': 'navigate' };
        return [`a link that is fetched ahead: ${site}`, { ...link, 'sec-purpose': 'prefetch' }, 403];
      }),
      ['the own page', { ...embeds, 'sec-fetch-site': 'same-origin' }, undefined],
    ]);
  });

  test('the own page behind a proxy', () => {
    const tls = { ...REMOTE, encrypted: true };
    const page = 'https://muster.example';
    checked(WITH_LOGINS, REMOTE, [
      ['that ends TLS', { host: 'muster.example', origin: page }, undefined],
      ['that names the default port', { host: 'muster.example:443', origin: page }, undefined],
      [
        'that leaves the port out',
        { host: 'muster.example', origin: 'http://muster.example:8080' },
        undefined,
      ],
      [
        'that ends TLS before another one, which names its own port',
        { host: 'muster.example:80', origin: page },
        undefined,
      ],
      [
        'that names the port that it has in its container',
        { host: 'muster.example:443', origin: 'https://muster.example:8443' },
        undefined,
      ],
      [
        'that says its port',
        { host: 'muster.example', origin: `${page}:8443`, 'x-forwarded-port': '8443' },
        undefined,
      ],
      [
        'a page on another port than it says',
        { host: 'muster.example', origin: `${page}:8443`, 'x-forwarded-port': '443' },
        403,
      ],
      ['the page of another name', { host: 'muster.example:80', origin: 'https://evil.example' }, 403],
      ['a port that a browser named', { host: 'muster.example:8080', origin: page }, 403],
      [
        'the same without a proxy',
        { host: 'muster.example', origin: 'http://muster.example:8080' },
        403,
        { localPort: 80 },
      ],
      [
        'that sends its own host, as the browser says',
        { host: '10.0.0.11:2379', origin: page, 'sec-fetch-site': 'same-origin' },
        undefined,
      ],
      [
        'the browser says otherwise',
        { host: 'muster.example', origin: page, 'sec-fetch-site': 'same-site' },
        403,
      ],
      [
        'that says what the host was',
        { host: 'backend', 'x-forwarded-host': 'muster.example', origin: page },
        undefined,
      ],
      [
        'several in a row',
        { host: 'backend', 'x-forwarded-host': 'muster.example, inner', origin: page },
        undefined,
      ],
      ...['wss', 'https, http', 'http'].map(
        (proto): Case => [
          `that says the scheme was ${proto}`,
          { host: 'muster.example', origin: page, 'x-forwarded-proto': proto },
          undefined,
        ],
      ),
      ['a page in the clear beside a proxy with TLS', { host, origin, 'x-forwarded-proto': 'wss' }, 403],
      ['a page in the clear beside a server with TLS', { host, origin }, 403, tls],
      [
        'a proxy that speaks TLS to the server alone',
        { host, origin, 'x-forwarded-proto': 'http' },
        undefined,
        tls,
      ],
    ]);
  });

  test('a gRPC call is checked for its host if a browser may have made it, and only then', () => {
    for (const rules of [{ loopbackOnly: true }, { hosts: ['localhost'], origins: ['*'] }]) {
      const refusal = (authority: string, more: IncomingHttpHeaders = {}) =>
        new RequestChecks(new OriginPolicy(rules)).refuseCall(
          { ':method': 'POST', ':authority': authority, ...more },
          LOCAL as Socket,
        );
      for (const authority of [host, 'http://10.0.0.1:2379', '#initially=[10.0.0.1:2379]'])
        assert.equal(refusal(authority), undefined);
      for (const more of [{ origin }, { origin: 'null' }, { origin, host: 'localhost' }])
        assert.match(refusal(host, more) ?? '', /--host-whitelist/);
      assert.equal(refusal('localhost', { origin: 'http://localhost' }), undefined);
    }
  });

  test('a refusal names the page and the flag, is short, and is logged at a bounded pace', () => {
    const lines: object[] = [];
    const refusals = new Refusals(new ManualClock(), {
      warn: (fields, text) => lines.push({ ...fields, text }),
    });
    const policy = new OriginPolicy({ loopbackOnly: true }, refusals);
    const socket = { ...LOCAL, remoteAddress: '127.0.0.1' } as Socket;
    for (const headers of [
      { host: 'localhost', origin: 'https://evil.example' },
      { host: 'localhost', origin: 'null' },
      { host: 'evil.example', origin: 'http://evil.example' },
      { host: `${'x'.repeat(10_000)}.example` },
      { host: 'localhost', origin: `https://${'x.'.repeat(10_000)}example` },
    ]) {
      const refusal = policy.check(headers, socket);
      assert.ok(refusal && refusal.text.length < 1000 && refusal.text.endsWith('\n'));
      assert.match(refusal.text, refusal.status === 421 ? /--host-whitelist/ : /--cors=/);
      policy.report(refusal, headers, socket);
    }
    assert.deepEqual(Object.fromEntries(refusals.totals), { origin: 3, host: 2 });
    assert.equal(lines.length, 2);
    assert.match(
      JSON.stringify(lines[0]),
      /"origin":"https:\/\/evil\.example".*--cors=https:\/\/evil\.example/,
    );
  });

  test('which servers only their own machine reaches', () => {
    assert.ok(
      listensOnLoopback(['http://localhost:2379', 'http://127.0.0.1:1', 'https://[::1]:1', 'unix:///run/x']),
    );
    for (const url of ['http://0.0.0.0:2379', 'http://[::]:2379', 'http://10.0.0.11:2379']) {
      assert.ok(!listensOnLoopback(['http://127.0.0.1:2379', url]), url);
    }
  });
});

test('a header that is no URL is refused, and does not throw', () => {
  checked(WITH_LOGINS, REMOTE, [
    ['an origin', { host, origin: 'http://' }, 403],
    ['a host', { host: '', origin }, 403],
    ['a referer', { host, referer: 'http://', 'sec-fetch-site': 'cross-site' }, 403],
  ]);
});

test('only the first eight forwarded hosts are compared, because each must be parsed', () => {
  const behind = (proxies: number) => ({
    host: 'a',
    origin,
    'x-forwarded-host': 'proxy, '.repeat(proxies) + host,
  });
  checked({}, REMOTE, [
    ['the eighth', behind(7), undefined],
    ['the ninth', behind(8), 403],
  ]);
});
