/** Configurations for curl, for streams and for readers without the SDK, at a real member. Each test has names of its own. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { WebSocket } from 'ws';
import { Child } from '../../support/child.ts';
import { askConfigs, SocketReader } from '../../support/config-reader.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { callRest } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

const REFERENCE = readFileSync(new URL('../../../docs/reference/rest.md', import.meta.url), 'utf8');
const GUIDE = readFileSync(new URL('../../../docs/guide/other-languages.md', import.meta.url), 'utf8');
const BROWSER = { 'user-agent': 'Mozilla/5.0', 'accept-language': 'en' };
const WAIT = { prefer: 'wait' };

let cluster: MusterCluster;
let url: string;
before(async () => {
  cluster = await startMuster(1);
  url = cluster.endpoints[0] as string;
});
after(() => cluster.close());

const get = (path: string, headers: Record<string, string> = {}) =>
  askConfigs(url, `GET ${path}`, { headers });
const put = (path: string, body: string | Uint8Array<ArrayBuffer>, headers: Record<string, string> = {}) =>
  askConfigs(url, `PUT ${path}`, { body, headers });
const listReaders = async (name: string) => (await get(`/${name}/readers`)).body;

/** Opens a stream, and returns a function that resolves with its text once that matches. */
async function openStream(query: string, accept: string, signal: AbortSignal) {
  const { body } = await fetch(`${url}/v1/watch?${query}`, { headers: { accept }, signal });
  const reader = (body as ReadableStream<Uint8Array>).getReader();
  let text = '';
  return async (pattern: RegExp) => {
    while (!pattern.test(text)) {
      const { done, value } = await reader.read();
      assert.ok(!done, `the stream ended with ${text}`);
      text += Buffer.from(value);
    }
    return text;
  };
}

describe('curl', () => {
  test('the commands of the reference print what it says', async () => {
    const script = /## Configurations[^`]*`[^`]*`.*?```sh\n(.*?)```/s.exec(REFERENCE)?.[1] as string;
    const local = script.replaceAll('localhost:2379', url).replaceAll('orders', 'shown');
    const shell = new Child('bash', ['-e', '-c', local.replaceAll('curl ', 'curl -sSf ')]);
    assert.equal(await shell.exited, 'exit code 0', shell.output);

    const printed = [...script.matchAll(/# (.*)/g)].map(([, output]) => output).join('');
    await until(() => shell.output.endsWith(printed));
  });

  test('a text comes back as it was written, and its value keeps long numbers', async () => {
    const text = '# the limit\nid: 12345678901234567890\n';
    assert.equal((await put('/a%2Fb', text, { 'content-type': 'application/yaml' })).status, 200);

    const value = await get('/a%2Fb');
    assert.equal(value.text, '{"id":12345678901234567890}');
    assert.equal(value.headers.get('muster-config-version'), '1');

    const source = await get('/a%2Fb?source=true');
    assert.deepEqual([source.text, source.headers.get('muster-config-format')], [text, 'yaml']);
  });

  test('JSON with the default type of fetch is refused, because readers would get a string', async () => {
    const send = (query: string) =>
      fetch(`${url}/v1/configs/untyped${query}`, { method: 'PUT', body: '{"a":1}' });

    const refused = await send('');
    assert.equal(refused.status, 400);
    assert.match(await refused.text(), /application\/json/);
    assert.equal((await send('?format=text')).status, 200);
  });

  test("no page's token covers the keys in which secrets are stored", async () => {
    const issue = (prefix: string) =>
      fetch(`${url}/v1/auth/tokens`, {
        method: 'POST',
        headers: { 'content-type': 'application/json' },
        body: JSON.stringify({ prefixes: [prefix] }),
      });

    for (const prefix of ['/', '/muster', '/muster-configs/texts/'])
      assert.match(await (await issue(prefix)).text(), /secrets/, prefix);
    assert.equal((await issue('/muster/')).status, 200);
  });

  test('a browser cannot render a text', async () => {
    await put('/html', '<script>alert(1)</script>', { 'content-type': 'text/plain' });
    const { headers } = await get('/html?source=true');
    assert.equal(headers.get('content-type'), 'text/plain; charset=utf-8');
    assert.equal(headers.get('x-content-type-options'), 'nosniff');
  });

  test('a byte order mark is accepted, and a repeated name or another encoding is named', async () => {
    await put('/marks', '\ufeff{"rate":1}');
    assert.equal((await get('/marks')).text, '{"rate":1}');

    const repeated = await put('/marks', '{"rate":1,\n"rate":2}');
    assert.deepEqual([repeated.status, repeated.body.mistakes[0].line], [400, 2]);
    assert.match(
      (await put('/marks', new Uint8Array(Buffer.from('\ufeff{}', 'utf16le')))).body.detail,
      /UTF-16/,
    );
    assert.match(
      (await put('/marks', new Uint8Array(Buffer.from('"é"', 'latin1')))).body.detail,
      /Windows-1252/,
    );
    assert.equal((await get('/marks')).text, '{"rate":1}');
  });

  test('900 kB are stored, and an apply may exceed the usual limit of a body', async () => {
    const text = JSON.stringify({ long: 'x'.repeat(900_000) });
    assert.equal((await put('/long', text)).status, 200);

    const files = [1, 2, 3, 4, 5].map((i) => ({ name: `long${i}`, format: 'json', text }));
    const headers = { 'content-type': 'application/json', ...WAIT };
    const applied = await askConfigs(url, 'POST', { body: JSON.stringify({ files }), headers });
    assert.equal(applied.status, 200, applied.text);
    assert.equal((await get('/long5')).text, text);
  });

  test('a condition protects against a lost update', async () => {
    assert.equal((await put('/edited', '{"n":1}', { 'if-none-match': '*' })).status, 200);
    assert.equal((await put('/edited', '{"n":0}', { 'if-none-match': '*' })).status, 412);

    for (const [n, query] of ['', '?source=true'].entries()) {
      const { etag } = await get(`/edited${query}`);
      assert.equal((await get(`/edited${query}`, { 'if-none-match': etag })).status, 304);
      assert.equal((await put('/edited', `{"n":${n + 2}}`, { 'if-match': etag })).status, 200);
      assert.equal((await put('/edited', '{"n":0}', { 'if-match': etag })).status, 412);
      assert.equal((await askConfigs(url, 'DELETE /edited', { headers: { 'if-match': etag } })).status, 412);
    }
    assert.equal((await get('/edited')).text, '{"n":3}');
  });

  test('a cache gets the tag of a new version, also if the value is the same', async () => {
    await put('/cached', '{"n":1}');
    const { etag } = await get('/cached');
    await put('/cached', '{"n":1} // why');

    const again = await get('/cached', { 'if-none-match': etag });
    assert.deepEqual([again.status, again.text], [200, '{"n":1}']);
    assert.equal((await get('/cached?source=true')).headers.get('content-type'), 'application/jsonc');
    assert.equal((await put('/cached', '{"n":2}', { 'if-match': again.etag })).status, 200);
    assert.equal((await get('/cached?source=true')).headers.get('content-type'), 'application/json');
  });

  test('a long poll ends with a new value, and not with a new comment', async () => {
    const missing = get('/polled?wait=40s');
    await put('/polled', '{"n":1}');
    const { etag, text } = await missing;
    assert.equal(text, '{"n":1}');

    const polled = get('/polled?wait=40s', { 'if-none-match': etag });
    await put('/polled', '{"n":1} // the same');
    assert.equal((await get('/polled?wait=10ms', { 'if-none-match': etag })).status, 304);
    await put('/polled', '{"n":2}');
    assert.equal((await polled).text, '{"n":2}');
  });

  test('a secret is never cached', async () => {
    await put('/password?secret=true', '{"password":"p"}');
    for (const path of ['', '?source=true', '?version=1', '?wait=1s', '/layers', '/diff'])
      assert.equal((await get(`/password${path}`)).headers.get('cache-control'), 'no-store', path);
  });

  test('steps are a list of numbers', async () => {
    assert.deepEqual((await put('/stepped?steps=2.5,50&every=1m', '{}')).body.steps, [2.5, 50]);
    assert.equal((await put('/stepped?steps=half', '{}')).status, 400);
  });

  test('parameters that are invalid, or contradict each other, are refused', async () => {
    for (const query of [
      'source=true&wait=1s',
      'version=1&over=a',
      'refused=x',
      'service=a',
      'over=a@b',
      'before=x',
      'version=0',
      'version=last',
    ])
      assert.equal((await get(`/edited?${query}`)).status, 400, query);
    assert.equal((await get('/absent')).status, 404);
  });
});

describe('streams', () => {
  test('lines and events carry the merged value on one line', async (t) => {
    await put('/base', '{\r\n  "a": 1\r\n}');
    const lines = await openStream('config=base', 'application/x-ndjson', t.signal);
    const events = await openStream('config=base,top&ns=prod', 'text/event-stream', t.signal);
    const frames = (await lines(/"value".*\n/)).trim().split('\n');
    assert.deepEqual(JSON.parse(frames[1] as string).value, { a: 1 });

    await events(/event: config/);
    await put('/top?ns=prod', '{"b":2}');
    await events(/event: config\ndata: \{.*"value":\{"a":1,"b":2\}\}\n\n/);
  });

  test('a stream with a format carries a single layer in that format as it was written', async (t) => {
    const headers = { 'content-type': 'application/yaml' };
    await fetch(`${url}/v1/configs/modes`, { method: 'PUT', headers, body: 'mode: 0644' });
    const lines = await openStream('config=modes&format=yaml', 'application/x-ndjson', t.signal);
    await lines(/"value":"mode: 0644"\}\n/);
  });

  test('one socket follows more configurations than its limit of watches', async () => {
    const { watcher } = await SocketReader.open(url, { names: ['tenants/0'] });
    for (let i = 1; i < 300; i++)
      watcher.send({ t: 'sub', id: `t${i}`, sel: { config: { names: [`tenants/${i}`] } } });
    for (let i = 0; i < 300; i++) assert.deepEqual((await watcher.find('config')).layers, []);

    await callRest(`${url}/v1/configs/tenants%2F299`, undefined, 'PUT', { plan: 'gold' });
    const { id, value } = await watcher.find('config');
    assert.deepEqual([id, value], ['t299', { plan: 'gold' }]);
    watcher.ws.terminate();
  });
});

describe('readers', () => {
  test('a reader is asked first, and does not get the value twice', async () => {
    await put('/asked', '{"n":1}');
    const reader = await SocketReader.open(url, { names: ['asked'], reader: { id: 'r1' } });
    await reader.next('taken');

    const refused = put('/asked?now=true', '{"n":"x"}');
    assert.equal((await reader.next('refused', 'n must be\n\u001b[31ma number')).step, 'offer');
    const { status, body } = await refused;
    assert.deepEqual([status, body.code, body.rollout.state], [422, 'CONFIG_REFUSED', 'refused']);
    assert.match(body.detail, /^the change was refused by the reader r1.*n must be \\u001b\[31ma number/);
    assert.equal((await reader.next('taken')).reuse, 'current');

    const promoted = put('/asked?now=true', '{"n":2}', WAIT);
    assert.deepEqual((await reader.next('accepted')).value, { n: 2 });
    const take = await reader.next('taken');
    assert.deepEqual([take.step, take.reuse, take.value], ['take', 'offer', undefined]);
    assert.equal((await promoted).body.readers.taken, 1);
    assert.equal(
      (await get('')).body.configs.find(({ name }: { name: string }) => name === 'asked').readers.taken,
      1,
    );

    await reader.leave();
    await until(async () => (await listReaders('asked')).counts.total === 0);
  });

  test('a change that goes on can be followed at its Location', async () => {
    await put('/followed', '{"n":1}');
    const reader = await SocketReader.open(url, { names: ['followed'], reader: { id: 'r1' } });
    await reader.next('taken');

    const { status, headers } = await put('/followed?now=true', '{"n":2}', { prefer: 'respond-async' });
    assert.equal(status, 202);
    const followed = get(`${headers.get('location')?.slice('/v1/configs'.length)}&wait=40s`);
    await reader.next('accepted');
    await reader.next('taken');

    const { body, etag } = await followed;
    assert.deepEqual([body.state, body.done], ['promoted', true]);
    assert.equal((await get('/followed/rollout', { 'if-none-match': etag })).status, 304);
    await reader.leave();
  });

  test('a lost connection is silence, until the reader returns', async () => {
    await put('/lost', '{"n":1}');
    const first = await SocketReader.open(url, { names: ['lost'], reader: { id: 'r1' } });
    const { tag } = await first.next('taken');
    await until(async () => (await listReaders('lost')).counts.taken === 1);
    first.watcher.ws.terminate();
    await until(async () => (await listReaders('lost')).counts.silent === 1);

    const second = await SocketReader.open(url, { names: ['lost'], tag, reader: { id: 'r1' } });
    assert.equal((await second.next('taken')).reuse, 'current');
    await until(async () => (await listReaders('lost')).counts.taken === 1);
    assert.equal((await listReaders('lost')).counts.total, 1);
    await second.leave();
  });

  test('a page holds nothing up, whatever it claims', async (t) => {
    await put('/paged', '{"n":1}');
    assert.equal((await get('/paged?reader=tab', { ...BROWSER, origin: url })).status, 200);

    const page = new WebSocket(`${url}/v1/watch`, 'watch.v1+json', { headers: BROWSER, origin: url });
    t.after(() => page.terminate());
    let heard = '';
    page.on('message', (data) => (heard += data));
    await until(() => page.readyState === page.OPEN);
    page.send('{"t":"hello","v":1}');
    page.send('{"t":"sub","id":"c","sel":{"config":{"names":["paged"],"reader":{"id":"tab"}}}}');
    await until(() => heard.includes('"value":{"n":1}'));

    const { body } = await put('/paged', '{"n":2}', WAIT);
    assert.deepEqual([body.state, body.readers.total], ['promoted', 0]);
    await until(() => heard.includes('"value":{"n":2}'));
    assert.doesNotMatch(heard, /"offer"/);
  });

  test('the Python program of the guide takes part in all three steps', async (t) => {
    const program = /## Follow a configuration.*?```python\n(.*?)```/s.exec(GUIDE)?.[1] as string;
    assert.ok(program.trim().split('\n').length <= 15);

    await put('/orders', '{"rate":10}');
    const local = program.replace('http://127.0.0.1:2379', url);
    const programs = [1, 2].map(() => new Child('python3', ['-I', '-S', '-c', local]));
    t.after(() => Promise.all(programs.map((child) => child.stop('SIGKILL'))));
    const countUsers = (rate: string) =>
      programs.filter(({ output }) => output.includes(`"rate": ${rate}`)).length;
    await until(async () => (await listReaders('orders')).counts.taken === 2);

    const refused = await put('/orders', '{"rate":"fast"}');
    assert.equal(refused.status, 422);
    assert.match(refused.body.detail, /rate must be a whole number/);

    assert.equal((await put('/orders?every=1h', '{"rate":20}')).body.state, 'trial');
    await until(async () => (await listReaders('orders')).readers.some(isUsingTrial));
    await until(() => countUsers('20') === 1);
    assert.equal((await get('/orders')).text, '{"rate":10}');

    const headers = { 'content-type': 'application/json' };
    await askConfigs(url, 'PATCH /orders/rollout', { body: '{"state":"promoted"}', headers });
    assert.equal((await get('/orders/rollout?wait=40s')).body.readers.taken, 2);
    await until(() => countUsers('20') === 2);
    assert.equal(countUsers('"fast"'), 0);
  });
});

describe('two members', () => {
  let pair: MusterCluster;
  before(async () => {
    pair = await startMuster(2);
  });
  after(() => pair.close());

  test('a question about many layers finds their readers at another member, and no others', async () => {
    const [first, second] = pair.endpoints as [string, string];
    const reader = await SocketReader.open(second, { names: ['many/7'], reader: { id: 'r1' } });
    const other = await SocketReader.open(second, { names: ['other'], reader: { id: 'r2' } });
    await Promise.all([reader.next('taken'), other.next('taken')]);

    const files = Array.from({ length: 200 }, (_, i) => ({ name: `many/${i}`, format: 'json', text: '{}' }));
    const headers = { 'content-type': 'application/json', ...WAIT };
    const applied = askConfigs(first, 'POST ?now=true', { body: JSON.stringify({ files }), headers });
    await reader.next('accepted');
    await reader.next('taken');

    const { readers, unknown } = (await applied).body;
    assert.deepEqual([readers.total, readers.taken, unknown], [1, 1, undefined]);
  });

  test('a member that is cut off ends its subscriptions', async () => {
    const reader = await SocketReader.open(pair.endpoints[1] as string, { names: ['many/1'] });
    await reader.next();

    await pair.members[0]?.stop('SIGKILL');
    assert.equal((await reader.watcher.find('end')).problem?.code, 'NO_LEADER');
  });
});

const isUsingTrial = ({ trial, state }: { trial?: boolean; state: string }) =>
  trial === true && state === 'taken';
