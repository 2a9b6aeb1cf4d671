/** The memory of `musterd run` with upstreams and of `musterd up`, from the packed tarball. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Readable, type Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import { after, before, test } from 'node:test';
import { setTimeout as pause } from 'node:timers/promises';
import { type Client, connect } from '@muster/sdk';
import { NAMES } from '../../../apps/dev/src/release/published.ts';
import { Project } from '../../support/application.ts';
import { Child } from '../../support/child.ts';
import { type MusterCluster, startMuster } from '../../support/muster.ts';
import { addInstance, awaitOutput } from '../../support/musterd-proxy.ts';
import { installed, packed, plainEnv } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { createInstance, openRequest, VERSIONS, type Version } from '../../system/proxy/stage.ts';
import { residentBytes } from '../../tools/bench/servers.ts';

const IDLE_MB_MAX = 100;
const PEAK_MB_MAX = 160;
/** This limit leaves out the pages of files, which all processes of Node share. */
const UP_ANONYMOUS_MB_MAX = 125;
const BODY_BYTES = 2 ** 30;
const CHUNK = Buffer.alloc(2 ** 16);
/** A reader takes this much at full speed, and then stops for long enough that all buffers fill. */
const STRETCH_BYTES = 2 ** 27;
const STOP_MS = 500;
const SERVICES: Readonly<Record<Version, string>> = { 'HTTP/1.1': 'one', 'HTTP/2': 'two' };

const sendBody = (to: Writable) => pipeline(Readable.from(Array(BODY_BYTES / CHUNK.length).fill(CHUNK)), to);

async function countBytes(from: Readable): Promise<number> {
  let [bytes, stops] = [0, 0];
  for await (const chunk of from.iterator({ destroyOnReturn: false })) {
    bytes += chunk.length;
    if (bytes > stops * STRETCH_BYTES) await pause(STOP_MS, stops++);
  }
  return bytes;
}

let cluster: MusterCluster;
let muster: Client;
let project: string;

before(async () => {
  project = await installed(await packed(NAMES.musterd));
  cluster = await startMuster(1);
  muster = connect({ endpoints: cluster.endpoints });
  for (const version of VERSIONS) {
    const server = createInstance(version, async (request, response) => {
      if (request.method === 'GET') await sendBody(response);
      else response.end(String(await countBytes(request)));
    });
    await addInstance(muster, SERVICES[version], server, version === 'HTTP/2' ? 'h2c' : 'http');
  }
});
after(async () => {
  await muster?.close();
  await cluster?.close();
});

async function transfer(client: Version, port: number, method: string): Promise<number> {
  const { upload, response, cancel } = openRequest(client, port, 'localhost', {
    method,
  });
  if (method === 'GET') upload.end();
  else await sendBody(upload);
  const { body } = await response;
  return (method === 'GET' ? countBytes(body) : text(body).then(Number)).finally(cancel);
}

test(`it holds ${IDLE_MB_MAX} MB when idle, and ${PEAK_MB_MAX} MB for bodies of 1 GB`, {
  timeout: 1_800_000,
}, async (t) => {
  const ports = await freePorts(2);
  const upstreams = VERSIONS.flatMap((version, i) => ['--upstream', `${SERVICES[version]}=${ports[i]}`]);
  const program = [
    'node',
    '-e',
    'require("node:http").createServer((_, out) => out.end()).listen(process.env.PORT)',
  ];
  const env = { ...plainEnv(), MUSTER_ENDPOINTS: cluster.endpoints.join() };
  const child = new Child(
    join(project, 'node_modules/.bin/musterd'),
    ['run', 'shop', ...upstreams, '--', ...program],
    { env, cwd: project },
  );
  t.after(() => child.stop());
  const check = (line: 'VmRSS' | 'VmHWM', mostMb: number, what: string) => {
    const status = readFileSync(`/proc/${child.process.pid}/status`, 'utf8');
    const mb = Math.round((Number(new RegExp(`${line}:\\s+(\\d+)`).exec(status)?.[1]) * 1024) / 1e6);
    t.diagnostic(`${what}: ${mb} MB`);
    assert.ok(mb <= mostMb, `${what}: ${mb} MB`);
  };
  await awaitOutput(child, /is registered at/);
  // Whatever runs every few seconds has run by then.
  await pause(10_000);
  check('VmRSS', IDLE_MB_MAX, 'idle');
  for (const [i, instance] of VERSIONS.entries()) {
    for (const client of VERSIONS) {
      for (const method of ['GET', 'PUT']) {
        assert.equal(await transfer(client, ports[i] as number, method), BODY_BYTES);
        check('VmHWM', PEAK_MB_MAX - 1, `${method} from ${client} to ${instance}`);
      }
    }
  }
});

test(`up and its registry hold ${UP_ANONYMOUS_MB_MAX} MB for eleven services that get calls`, {
  timeout: 300_000,
}, async (t) => {
  using application = await Project.create();
  application.musterd = [process.execPath, join(project, 'node_modules/.bin/musterd')];
  const called = Array.from({ length: 10 }, (_, i) => `back${i}`);
  application.write({
    front: { environment: { CALLS: called.map((name) => `\${${name}.url}`).join(' ') } },
    ...Object.fromEntries(called.map((name) => [name, {}])),
  });
  await application.up();

  const callers = application.keepCalling(() => application.get('front'), 50);
  await pause(20_000);
  assert.deepEqual(await callers.stop(), []);

  const own = [...application.listProcesses()].filter(([, words]) => /musterd up|member\.child/.test(words));
  assert.equal(own.length, 2);
  const mb = Math.round(own.reduce((sum, [pid]) => sum + residentBytes(pid).anonymous, 0) / 1e6);
  t.diagnostic(`${mb} MB`);
  assert.ok(mb <= UP_ANONYMOUS_MB_MAX, `${mb} MB`);
});
