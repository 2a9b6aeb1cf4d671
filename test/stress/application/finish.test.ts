/** A command of `musterd up` succeeds only if the new version answers, and the old one has finished what it had accepted. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { get, type IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { Project } from '../../support/application.ts';
import { getLocalhost } from '../../support/localhost.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { freePorts } from '../../support/ports.ts';

/** The handlers have no regard for signals. `/` answers with STATUS, after 503 for the first WARM_MS. */
const PROGRAMS = {
  http: `require('node:http').createServer(({ url }, response) => {
    const { STATUS = 200, WARM_MS = 0 } = process.env;
    if (url === '/') return response.writeHead(performance.now() < WARM_MS ? 503 : +STATUS).end();
    if (url === '/health') return response.end();
    if (url === '/large') return response.end(Buffer.alloc(2 ** 25));
    response.write('begun, ');
    setTimeout(() => response.end('finished'), 12000);
  }).listen(process.env.PORT);`,
  http10: `require('node:net').createServer((peer) => peer.on('error', () => {}).once('data', (request) => {
    peer.write('HTTP/1.0 200 OK\\r\\n\\r\\nbegun');
    if (!request.includes('/endless')) peer.end();
  })).listen(process.env.PORT);`,
  tcp: `require('node:net').createServer((peer) => peer.on('error', () => {}).once('data', () => {
    setInterval(() => peer.write('x'), 200);
  })).listen(process.env.PORT);`,
  pausing: `require('node:net').createServer({ allowHalfOpen: true }, (peer) => peer.on('error', () => {}).once('data', () => {
    peer.write('begun, ');
    setTimeout(() => peer.end('finished'), Number(process.env.PAUSE_MS));
  })).listen(process.env.PORT);`,
  grpc: `require('node:http2').createServer().on('stream', (stream) => {
    const head = { 'content-type': 'application/grpc', 'grpc-status': process.env.STATUS };
    stream.on('error', () => {}).respond(head, { endStream: true });
  }).listen(process.env.PORT);`,
};

async function createProject(): Promise<Project> {
  const project = await Project.create();
  for (const [name, source] of Object.entries(PROGRAMS))
    writeFileSync(join(project.cwd, `${name}.cjs`), source);
  return project;
}

const describeService = (program: keyof typeof PROGRAMS, fields: object = {}) => ({
  command: [process.execPath, `${program}.cjs`],
  ...fields,
});

async function download({ proxyPort }: Project, service: string, path: string): Promise<IncomingMessage> {
  const request = get({
    host: '127.0.0.1',
    port: proxyPort,
    path,
    headers: { host: `${service}.localhost` },
  });
  return (
    await once(
      request.on('error', () => {}),
      'response',
    )
  )[0];
}

describe('a command', { concurrency: true, timeout: 120_000 }, () => {
  test('waits for a response that pauses, and Ctrl-C also for a slow reader', async () => {
    using project = await createProject();
    project.write({ a: describeService('http'), b: describeService('http'), c: describeService('http') });
    const up = await project.up();
    const [first, second] = await Promise.all([
      download(project, 'a', '/slow'),
      download(project, 'b', '/slow'),
    ]);
    const large = await download(project, 'c', '/large');

    const stop = project.spawn('stop', 'a');
    await awaitOutput(stop, /is stopping/);
    up.process.kill('SIGINT');
    assert.deepEqual(await Promise.all([text(first), text(second)]), ['begun, finished', 'begun, finished']);
    assert.equal((await text(large)).length, 2 ** 25);
    assert.deepEqual(await Promise.all([stop.exited, up.exited]), ['exit code 0', 'exit code 0']);
  });

  test('that cuts a connection after its finish fails, and the client gets an error', async () => {
    using project = await createProject();
    const [port = 0] = await freePorts(1);
    project.write({
      store: describeService('tcp', { scheme: 'tcp', finish: 1, upstream: `store=${port}` }),
      old: describeService('http10', { finish: 1 }),
    });
    const up = await project.up();
    const openStream = async () => {
      const socket = connect(port, '127.0.0.1');
      socket.write('query');
      await once(socket, 'data');
      return { isReset: assert.rejects(text(socket), { code: 'ECONNRESET' }) };
    };

    const stream = await openStream();
    const isAborted = assert.rejects(text(await download(project, 'old', '/endless')));
    for (const { status, output } of await Promise.all([
      project.command('restart', 'store'),
      project.command('stop', 'old'),
    ])) {
      assert.match(output, /is done, but connections to \w+ were still in use/);
      assert.equal(status, 1);
    }
    await Promise.all([stream.isReset, isAborted]);

    const last = await openStream();
    assert.equal(await up.stop('SIGINT'), 'exit code 1');
    await awaitOutput(up, /Everything has stopped, but connections to store/);
    await last.isReset;
  });

  test('waits for an answer of plain TCP that pauses, or fails together with its client', async () => {
    using project = await createProject();
    const [short = 0, long = 0] = await freePorts(2);
    const pause = (ms: number) => ({ scheme: 'tcp', environment: { PAUSE_MS: `${ms}` } });
    project.write({
      short: describeService('pausing', { ...pause(10_000), upstream: `short=${short}` }),
      long: describeService('pausing', { ...pause(600_000), upstream: `long=${long}`, finish: 5 }),
    });
    const up = await project.up();
    const stopDuringAnswer = async (name: string, port: number) => {
      const socket = connect(port, '127.0.0.1');
      socket.write('query');
      await once(socket, 'readable');
      const answer = text(socket).catch(({ code }) => code);
      return [(await project.command('stop', name)).status, await answer];
    };

    assert.deepEqual(await Promise.all([stopDuringAnswer('short', short), stopDuringAnswer('long', long)]), [
      [0, 'begun, finished'],
      [1, 'ECONNRESET'],
    ]);
    await up.stop('SIGINT');
  });

  test('keeps the old instances if only the new version answers with a server error', async () => {
    using project = await createProject();
    const [port] = await freePorts(1);
    const write = (column: 0 | 1) => {
      const answering = (...statuses: number[]) => ({ environment: { STATUS: String(statuses[column]) } });
      project.write({
        broken: describeService('http', answering(200, 500)),
        checked: describeService('http', { ...answering(200, 500), health: '/health' }),
        fixed: describeService('http', { ...answering(404, 500), port }),
        rpc: describeService('grpc', { ...answering(12, 13), scheme: 'grpc' }),
        always: describeService('http', answering(500, 500)),
        repaired: describeService('http', answering(500, 200)),
        warming: describeService('http', {
          environment: { WARM_MS: String(column * 7000) },
          health: '/health',
        }),
      });
    };
    write(0);
    const up = await project.up();
    write(1);

    const ask = async (name: string) =>
      (await getLocalhost(`http://${name}.localhost:${project.proxyPort}/`)).status;
    const callers = project.keepCalling(async () => assert.equal(await ask('broken'), 200), 100);
    const refused = ['broken', 'checked', 'fixed', 'rpc'].map(async (name) => {
      const { status, output } = await project.command('restart', name);
      assert.match(output, /was not replaced, .* where the old one does not: .*(status 500|INTERNAL)/);
      assert.equal(status, 1);
    });
    const accepted = project.command('restart', 'warming', 'always', 'repaired');
    await Promise.all(refused);
    assert.equal((await accepted).status, 0);

    assert.deepEqual(await callers.stop(), []);
    assert.deepEqual(
      await Promise.all(['checked', 'fixed', 'repaired', 'warming'].map(ask)),
      [200, 404, 200, 200],
    );
    await up.stop('SIGINT');
  });
});
