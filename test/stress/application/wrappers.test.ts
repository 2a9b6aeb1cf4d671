/** `musterd run` with a server that has no signal handler, or a wrapper that exits before its server has finished. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { MUSTERD } from '../../support/programs.ts';
import { readEvents } from '../../support/reports.ts';
import { until } from '../../support/until.ts';

/** Finishes its response 6 s after the signal that its argument names. Any further signal kills it. */
const SERVER = `
const server = require('node:http').createServer((_, response) => {
  response.writeHead(200, { connection: 'close' }).write('begun, ');
  process.once(process.argv[2], () => {
    server.close();
    if (process.connected) process.disconnect();
    if (process.argv[3] !== 'endless') setTimeout(() => response.end('finished'), 6000);
  });
}).listen(process.env.PORT);
`;

/** Passes SIGTERM on, and exits as soon as the server has heard a signal. */
const WRAPPER = `
const server = require('node:child_process').fork('server.cjs', process.argv.slice(2));
process.on('SIGTERM', () => server.kill()).on('SIGINT', () => {});
server.on('disconnect', () => process.exit());
`;

/** Has no handler for signals. It finishes a response 2 s after it began, unless that is a stream. */
const PLAIN = `
require('node:http').createServer((request, response) => {
  response.write('begun, ');
  if (request.url !== '/stream') setTimeout(() => response.end('finished'), 2000);
}).listen(process.env.PORT);
`;

/** These servers finish only after the signal, so it need not wait for them. */
const AT_ONCE = ['--finish', '0', '--'];

const cwd = temporaryDirectory('wrappers');
let cluster: MusterCluster;

before(async () => {
  cluster = await startMuster(1);
  writeFileSync(join(cwd, 'server.cjs'), SERVER);
  writeFileSync(join(cwd, 'wrapper.cjs'), WRAPPER);
  writeFileSync(
    join(cwd, 'package.json'),
    JSON.stringify({ scripts: { dev: 'node server.cjs SIGTERM; true' } }),
  );
});
after(() => cluster?.close());

describe('a long request finishes', { concurrency: true }, () => {
  for (const [name, signal, ...command] of [
    ['npm', 'SIGTERM', 'npm', 'run', 'dev'],
    ['a shell with a second command', 'SIGTERM', 'sh', '-c', 'sleep 600 & node server.cjs SIGTERM & wait'],
    ['a wrapper that passes the signal on', 'SIGTERM', process.execPath, 'wrapper.cjs', 'SIGTERM'],
    ['a wrapper that exits first', 'SIGINT', process.execPath, 'wrapper.cjs', 'SIGINT'],
  ] as const) {
    it(`after ${signal} under ${name}`, async (t) => {
      const env = { MUSTER_ENDPOINTS: cluster.endpoints.join() };
      const run = new Child(process.execPath, [MUSTERD, 'run', 'orders', ...AT_ONCE, ...command], {
        cwd,
        env,
      });
      t.after(() => run.stop());
      const response = await fetch(
        await until(() => /is registered at (\S+)\n/.exec(run.output)?.[1] ?? false),
      );
      const ended = run.stop(signal);
      assert.equal(await response.text(), 'begun, finished');
      await ended;
      assert.doesNotMatch(run.output, /killed/);
    });
  }

  it('under a wrapper, on a machine that is slow to list the connections', async (t) => {
    const tools = temporaryDirectory('slow');
    writeFileSync(join(tools, 'ss'), '#!/bin/sh\nexec sleep 5\n', { mode: 0o755 });
    const env = { MUSTER_ENDPOINTS: cluster.endpoints.join(), PATH: `${tools}:${process.env.PATH}` };
    const command = [process.execPath, 'wrapper.cjs', 'SIGTERM'];
    const run = new Child(process.execPath, [MUSTERD, 'run', 'orders', ...AT_ONCE, ...command], { cwd, env });
    t.after(() => run.stop());
    const response = await fetch(
      await until(() => /is registered at (\S+)\n/.exec(run.output)?.[1] ?? false),
    );
    void run.stop();
    assert.equal(await response.text(), 'begun, finished');
  });

  for (const signal of ['SIGTERM', 'SIGINT'] as const) {
    it(`before a server without a handler gets ${signal}, which a stream does not hold back for ever`, async (t) => {
      const env = { MUSTER_ENDPOINTS: cluster.endpoints.join() };
      const run = new Child(
        process.execPath,
        [MUSTERD, 'run', 'plain', '--', process.execPath, '-e', PLAIN],
        { env },
      );
      t.after(() => run.stop());
      const url = await until(() => /is registered at (\S+)\n/.exec(run.output)?.[1] ?? false);
      if (signal === 'SIGTERM') void (await fetch(`${url}/stream`)).text().catch(() => {});
      const response = await fetch(url, { method: 'POST' });
      const ended = run.stop(signal);
      assert.equal(await response.text(), 'begun, finished');
      assert.equal(await ended, signal);
    });
  }

  it('or a flush, within a grace period that is longer than the usual one', async (t) => {
    const flush = `require('node:http').createServer((_, out) => out.end()).listen(process.env.PORT);
      process.on('SIGTERM', () => setTimeout(() => process.exit(console.log('flushed')), 33_000));`;
    const command = ['sh', '-c', '"$0" -e "$1"; true', process.execPath, flush];
    const args = [MUSTERD, 'run', 'slow', '--stop-grace-period=1m', '--', ...command];
    const run = new Child(process.execPath, args, { env: { MUSTER_ENDPOINTS: cluster.endpoints.join() } });
    t.after(() => run.stop('SIGKILL'));
    await until(() => run.output.includes('is registered'));
    await run.stop();
    await until(() => run.output.includes('flushed'));
  });

  it('but an endless one does not keep the program running', async (t) => {
    const env = { MUSTER_ENDPOINTS: cluster.endpoints.join() };
    const command = [process.execPath, 'wrapper.cjs', 'SIGTERM', 'endless'];
    const run = new Child(process.execPath, [MUSTERD, 'run', 'orders', ...AT_ONCE, ...command], { cwd, env });
    t.after(() => run.stop('SIGKILL'));
    const response = await fetch(
      await until(() => /is registered at (\S+)\n/.exec(run.output)?.[1] ?? false),
    );
    run.process.kill('SIGTERM');
    await assert.rejects(response.text());
    await run.exited;
  });
});

it('the events have the signal or exit status of a crash, also before the program listens', async () => {
  const [url = ''] = cluster.endpoints;
  const crash = async (name: string, program: string, signal: string, reason: string) => {
    const script = `process.on('SIGUSR2', () => process.exit(3)); console.log('pid', String(process.pid)); ${program}`;
    const args = [MUSTERD, 'run', name, '--', process.execPath, '-e', script];
    const run = new Child(process.execPath, args, { cwd, env: { MUSTER_ENDPOINTS: url } });
    const read = async () => (await readEvents(url, `service=${name}`)).join('\n');
    await until(async () => (name === 'early' ? await read() : run.output).includes('registered'));
    process.kill(Number(await until(() => /pid (\d+)\n/.exec(run.output)?.[1] ?? false)), signal);
    await run.exited;
    assert.match(await read(), new RegExp(`^status .* ${reason}$`, 'm'));
  };
  await crash(
    'killed',
    `require('node:http').createServer((_, out) => out.end()).listen(process.env.PORT)`,
    'SIGKILL',
    'SIGKILL',
  );
  await crash('early', 'setInterval(() => {}, 1000)', 'SIGUSR2', 'exit status 3');
});

it('a program that fails leaves its service missing, and one that is stopped leaves it drained', async () => {
  const [url] = cluster.endpoints;
  const scrape = async () => (await fetch(`${url}/metrics`)).text();
  const program = `require('node:http').createServer((req, res) => req.url === '/fail' ? process.exit(1) : res.end()).listen(process.env.PORT)`;
  const runs = ['failed', 'stopped'].map(async (name) => {
    const args = [MUSTERD, 'run', name, '--', process.execPath, '-e', program];
    const run = new Child(process.execPath, args, { cwd, env: { MUSTER_ENDPOINTS: url } });
    const at = await until(() => /is registered at (\S+)\n/.exec(run.output)?.[1] ?? false);
    await until(async () => (await scrape()).includes(`healthy_instances{ns="default",service="${name}"} 1`));
    await (name === 'failed' ? assert.rejects(fetch(`${at}/fail`)) : run.stop());
    await run.exited;
  });
  await Promise.all(runs);
  const gauges = /^muster_service_(healthy_instances|drained).*"(failed|stopped)".*/gm;
  await until(async () =>
    assert.deepEqual((await scrape()).match(gauges)?.sort(), [
      'muster_service_drained{ns="default",service="failed"} 0',
      'muster_service_drained{ns="default",service="stopped"} 1',
      'muster_service_healthy_instances{ns="default",service="failed"} 0',
      'muster_service_healthy_instances{ns="default",service="stopped"} 0',
    ]),
  );
});
