/** Runs apps/examples/polyglot-shop from the packed packages by its `muster.yaml`, and does to it what its README suggests. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { basename, delimiter, join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { envOf } from '../../interop/calls/stacks/stack.ts';
import { COMMAND, Project } from '../../support/application.ts';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { buildGoProgram } from '../../support/go.ts';
import { buildPayments } from '../../support/java.ts';
import { awaitOutput } from '../../support/musterd-proxy.ts';
import { runInClone } from '../../support/packed.ts';
import { pythonProgram } from '../../support/python.ts';
import { readEvents } from '../../support/reports.ts';
import { sampleCases } from '../../support/stress.ts';
import { until } from '../../support/until.ts';

const FOLDER = 'apps/examples/polyglot-shop';
const SHOP = fileURLToPath(new URL(`../../../${FOLDER}`, import.meta.url));
const [README, FILE] = ['README.md', 'muster.yaml'].map((name) => readFileSync(join(SHOP, name), 'utf8')) as [
  string,
  string,
];
const [INSTALL = ''] = README.match(/(?<=^```sh\n)[^`]+/gm) ?? [];
const [go, java, python] = [
  await buildGoProgram('shop-orders'),
  await buildPayments(),
  pythonProgram('python'),
];
/** The calls that the README shows, and their answers. The number of the process is another each time. */
const [QUOTE, ORDER] = [...README.matchAll(/^\$ curl (?:-X (\w+) )?'[^/]+(.+)'\n(.+)/gm)].map(
  ([, method = 'GET', path = '', answer]) => ({ method, path, answer }),
) as [Shown, Shown];

type Shown = { readonly method: string; readonly path: string; readonly answer: string | undefined };

describe('the shop in four languages', { skip: !python }, () => {
  const cwd = join(temporaryDirectory('shop'), 'polyglot-shop');
  let project: Project;
  let up: Child;
  const edit = (from: string, to: string) => {
    assert.ok(FILE.includes(from), from);
    writeFileSync(join(cwd, 'muster.yaml'), FILE.replace(from, to));
  };

  /** It uses `node:http`, which repeats no call by itself. Resolves with the process of payments that has signed a receipt. */
  async function call({ method, path, answer: expected }: Shown, host = 'storefront'): Promise<number> {
    const port = project.proxyPort;
    const sent = request({
      host: '127.0.0.1',
      port,
      method,
      path,
      headers: { host: `${host}.localhost:${port}` },
    }).end();
    const answer = await text((await once(sent, 'response'))[0] as IncomingMessage);
    assert.equal(answer.trim().replace(/process \d+/, 'process 4711'), expected);
    return Number(/process (\d+)/.exec(answer)?.[1]);
  }
  const keepCalling = (...shown: Shown[]) =>
    project.keepCalling(() => Promise.all(shown.map((one) => call(one))), 50);

  before(async () => {
    const clone = join(cwd, '../a clone');
    cpSync(SHOP, join(clone, FOLDER), { recursive: true });
    await runInClone(clone, INSTALL);
    // `setup:interop` has built the other parts, from the same files.
    const [classes = '', ...jars] = java.at(-2)?.split(delimiter) ?? [];
    mkdirSync(join(cwd, 'payments/target/dependency'), { recursive: true });
    for (const [built, path] of [
      [join(python as string, '../..'), '.venv'],
      [go, 'orders/orders'],
      [classes, 'payments/target/classes'],
      ...jars.map((jar) => [jar, `payments/target/dependency/${basename(jar)}`] as const),
    ] as const) {
      rmSync(join(cwd, path), { recursive: true, force: true });
      symlinkSync(built, join(cwd, path));
    }
    project = await Project.create({ ...envOf([]), JDK_JAVA_OPTIONS: java.slice(1, 3).join(' ') }, cwd);
    project.musterd = [join(cwd, 'node_modules/.bin/musterd')];
    up = await project.up();
  });
  after(() => project?.[Symbol.dispose]());

  it('answers as the README shows, and has the schema that its file names', async () => {
    await Promise.all([call(QUOTE), call(ORDER)]);
    const schema = JSON.parse(readFileSync(join(cwd, /\$schema=(.*)/.exec(FILE)?.[1] as string), 'utf8'));
    assert.ok('replicas' in schema.properties.services.additionalProperties.properties);
  });

  it('fails no call while every service is restarted, or one fails to', async () => {
    const [cashier, customers] = [await call(ORDER), keepCalling(QUOTE, ORDER)];
    const restarted = await project.command('restart', 'storefront', 'orders', 'payments', 'catalog');
    assert.equal(restarted.status, 0, restarted.output);
    assert.notEqual(await call(ORDER), cashier);
    edit("*' Payments", "*' Payment");
    const { status, output } = await project.command('restart', 'payments');
    assert.equal(status, 1);
    assert.match(
      output,
      /exit status 1\. Its last lines:\n(.*\n)*.*Could not find or load main class Payment\n/,
    );
    assert.deepEqual(await customers.stop(), []);
  });

  it('answers every GET while a crashed program is started again', async () => {
    const customers = keepCalling(QUOTE);
    for (const part of ['orders', 'catalog']) {
      const pids = await project.listPids(part);
      process.kill(pids[0] as number, 'SIGKILL');
      await awaitOutput(up, new RegExp(`${part}\\S*: the program ended with SIGKILL`));
      await until(async () => (await project.listPids(part)).length === pids.length);
      assert.match(
        (await readEvents(project.registry, `service=${part}`)).join('\n'),
        /^status .* SIGKILL$/m,
      );
    }
    assert.deepEqual(await customers.stop(), []);
  });

  it('rolls a broken canary back, and promotes a good one', async () => {
    const canary = ['restart', 'orders', '--canary', '--steps=50', '--every=2s'];
    const [pids, customers] = [await project.listPids('orders'), keepCalling(QUOTE, QUOTE)];
    edit(
      `1.0.0\n    environment:\n      CATALOG_URL: \${catalog.url}`,
      `1.1.0\n    environment:\n      CATALOG_URL: \${catalog.url}/v2`,
    );
    const broken = await project.command(...canary);
    assert.match(broken.output, /1\.1\.0 was rolled back: .*GET \/quote from storefront got 502/);
    assert.deepEqual([broken.status, await project.listPids('orders')], [6, pids]);
    await customers.stop();
    const later = keepCalling(QUOTE, QUOTE);
    edit('1.0.0', '1.2.0');
    const good = await project.command(...canary);
    assert.match(good.output, /1\.2\.0, promoted/);
    assert.equal(
      (await project.command('ps')).output
        .match(/^orders .*/gm)
        ?.join()
        .match(/ 1\.\d\.0 /g)
        ?.join(),
      ' 1.2.0 ',
    );
    assert.deepEqual(await later.stop(), []);
  });

  it('runs one service in a lane, and borrows the others', async () => {
    const lane = project.spawn('up', 'payments', '--lane=alice', '--local-proxy=0');
    await awaitOutput(lane, /All services are up/);
    const [, pid] =
      /^payments +\S+ +(\d+) +serving .* alice /m.exec((await project.command('ps')).output) ?? [];
    // The parts of the shop pass no headers on, so the request enters the lane at the caller of payments.
    const orders = project.spawn('up', 'orders', '--lane=alice', '--local-proxy=0');
    await awaitOutput(orders, /All services are up/);
    await until(async () =>
      assert.equal(await call({ ...ORDER, path: `${ORDER.path}&count=1` }, 'orders.alice'), Number(pid)),
    );
    assert.notEqual(await call(ORDER), Number(pid));
    assert.deepEqual(await Promise.all([lane.stop('SIGINT'), orders.stop('SIGINT')]), [
      'exit code 0',
      'exit code 0',
    ]);
  });

  it('ends at Ctrl-C, and leaves nothing running', async () => {
    assert.equal(await up.stop('SIGINT'), 'exit code 0');
    await until(() => assert.deepEqual([...project.listProcesses()], []));
  });
});

describe('under honcho 2.0.0', { skip: !python, concurrency: true }, () => {
  for (const signal of sampleCases(['SIGINT', 'SIGTERM', 'SIGKILL'] as const))
    it(`${signal} leaves no process behind`, async () => {
      using project = await Project.create();
      project.write({
        front: { environment: { CALLS: `\${cart.url}` } },
        cart: { environment: { HOW: 'stubborn' } },
      });
      const musterd = project.musterd.map((word) => `'${word}'`).join(' ');
      const run = `${musterd} run other --env HOW=stubborn -- ${COMMAND}`;
      writeFileSync(
        join(project.cwd, 'Procfile'),
        `up: ${musterd} up ${project.portFlags.join(' ')}\nrun: ${run}\n`,
      );
      const env = { ...project.env, PYTHONUNBUFFERED: '1' };
      const honcho = new Child(python as string, ['-m', 'honcho', 'start'], { cwd: project.cwd, env });
      await Promise.all([
        awaitOutput(honcho, /All services are up/),
        awaitOutput(honcho, /other-\w+ is registered/),
      ]);
      // honcho does not end what it has started if it is killed itself.
      const started = [...honcho.output.matchAll(/started \(pid=(\d+)\)/g)].map(([, pid]) => Number(pid));
      if (signal === 'SIGKILL') for (const pid of started) process.kill(-pid, signal);
      else await honcho.stop(signal);
      await until(() => assert.deepEqual([...project.listProcesses()], []));
    });
});
