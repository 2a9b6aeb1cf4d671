/** Runs apps/examples/polyglot-shop from the packed packages with the commands of its README, and breaks it as that suggests. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { cpSync, readdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { type IncomingMessage, request } from 'node:http';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { orElse } from '@muster/base';
import { type Client, connect } from '@muster/sdk';
import { envOf } from '../../interop/stacks/stack.ts';
import { atExit, temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { goProgram } from '../../support/go.ts';
import { javaProgram } from '../../support/java.ts';
import { runInClone } from '../../support/packed.ts';
import { freePorts } from '../../support/ports.ts';
import { pythonProgram } from '../../support/python.ts';
import { until } from '../../support/until.ts';

const FOLDER = 'apps/examples/polyglot-shop';
const SHOP = fileURLToPath(new URL(`../../../${FOLDER}`, import.meta.url));
const README = readFileSync(join(SHOP, 'README.md'), 'utf8');
const [INSTALL = '', , START = ''] = README.match(/(?<=^```sh\n)[^`]+/gm) ?? [];
const [go, java, python] = [goProgram('shop-orders'), javaProgram('Payments'), pythonProgram('python')];
const PARTS = ['catalog', 'payments', 'orders', 'storefront'] as const;
/** The calls that the README shows, and their answers. The number of the process is another each time. */
const SHOWN = [...README.matchAll(/^\$ curl (?:-X (\w+) )?'[^/]+(.+)'\n(.+)/gm)].map(
  ([, method = 'GET', path = '', answer]) => ({ method, path, answer }),
);
const CALLERS_PER_CALL = 2;
/** Each caller finishes this many calls after each step. */
const CALLS_PER_STEP = 10;

type Part = (typeof PARTS)[number];
type Failure = { readonly method: string; readonly sinceMs: number; readonly answer: string };

/** Makes the README's calls over and over. It uses `node:http`, which repeats none by itself. */
class Customers {
  readonly failures: Failure[] = [];
  /** The processes of payments that have signed a receipt. */
  readonly cashiers = new Set<number>();
  readonly #counts: number[] = [];
  readonly #port: number;
  #loops: Promise<void>[] = [];
  #isCalling = true;

  constructor(port: number) {
    this.#port = port;
  }

  async call({ method, path, answer: expected }: (typeof SHOWN)[number]): Promise<void> {
    const headers = { host: `storefront.localhost:${this.#port}` };
    const sent = request({ host: '127.0.0.1', port: this.#port, method, path, headers }).end();
    const answer = await text((await once(sent, 'response'))[0] as IncomingMessage);
    if (answer.trim().replace(/process \d+/, 'process 4711') !== expected) throw new Error(answer);
    if (method === 'POST') this.cashiers.add(Number(/process (\d+)/.exec(answer)?.[1]));
  }

  start(): void {
    const calls = SHOWN.flatMap((call) => Array.from({ length: CALLERS_PER_CALL }, () => call));
    this.#loops = calls.map(async (call, i) => {
      for (let count = 0; this.#isCalling; count++) {
        const { method } = call;
        const sinceMs = performance.now();
        this.#counts[i] = count;
        await this.call(call).catch((error) =>
          this.failures.push({ method, sinceMs, answer: String(error) }),
        );
      }
    });
  }

  async waitForCalls(): Promise<void> {
    const counts = [...this.#counts];
    await until(() => counts.every((count, i) => (this.#counts[i] as number) > count + CALLS_PER_STEP));
  }

  async stop(): Promise<void> {
    this.#isCalling = false;
    await Promise.all(this.#loops);
  }
}

/** Returns the process that serves: the child of `musterd run`, or the catalog itself. */
function findProgram({ process: { pid } }: Child): number {
  return Number(readFileSync(`/proc/${pid}/task/${pid}/children`, 'utf8').trim() || pid);
}

/** A killed process has closed its connections once all its threads have ended, even if nobody reaps it. */
const isDead = (pid: number): boolean =>
  orElse(
    () =>
      readdirSync(`/proc/${pid}/task`).length === 1 &&
      /\) Z /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')),
    true,
  );

describe('the shop in four languages', { skip: !go || !java || !python }, () => {
  const cwd = join(temporaryDirectory('shop'), 'polyglot-shop');
  const children: Child[] = [];
  const running: Record<Part, Child[]> = { catalog: [], payments: [], orders: [], storefront: [] };
  let env: NodeJS.ProcessEnv;
  let registry: Child;
  let muster: Client;
  let customers: Customers;

  /** Each has a process group of its own, and would outlive a killed `musterd run`. */
  function killPrograms(): void {
    for (const child of children) orElse(() => process.kill(findProgram(child), 'SIGKILL'), false);
  }
  atExit(killPrograms);

  /** Runs the README's command that has `words`. It leaves out npx, so that signals reach the program itself. */
  function runCommand(words: RegExp, more = ''): Child {
    const command = (START.split('\n').find((line) => words.test(line)) ?? assert.fail(`no ${words}`))
      .replace('npx ', 'node_modules/.bin/')
      .replace(/java -cp .*/, '"$@"')
      .replace('8080', more);
    const child = new Child('sh', ['-c', `exec ${command}`, 'sh', ...(java as string[])], { cwd, env });
    children.push(child);
    return child;
  }

  async function startInstance(part: Part): Promise<void> {
    await using view = await muster.services.discover(part);
    const known = new Set(view.all.map(({ id }) => id));
    const child = runCommand(RegExp(`(node|run) ${part}\\b`));
    running[part].push(child);
    await child.ready(async () => assert.ok(view.instances.some(({ id }) => !known.has(id))), 60_000);
  }

  before(async () => {
    const clone = join(cwd, '../a clone');
    cpSync(SHOP, join(clone, FOLDER), { recursive: true });
    await runInClone(clone, INSTALL);
    // `setup:interop` has built the other parts, from the same files.
    for (const [built, path] of [
      [join(python as string, '../..'), '.venv'],
      [go as string, 'orders/orders'],
    ] as const) {
      rmSync(join(cwd, path), { recursive: true, force: true });
      symlinkSync(built, join(cwd, path));
    }
    const [registryPort, port = 0] = await freePorts(2);
    const url = `http://127.0.0.1:${registryPort}`;
    env = { ...envOf([url]), ETCD_LISTEN_CLIENT_URLS: url, ETCD_ADVERTISE_CLIENT_URLS: url };
    registry = runCommand(/musterd$/);
    await registry.ready(async () => assert.ok((await fetch(`${url}/health`)).ok), 60_000);
    muster = connect({ endpoints: [url] });
    customers = new Customers(port);
    const front = runCommand(/musterd proxy/, String(port));
    await Promise.all(PARTS.map(startInstance));
    await front.ready(() => Promise.all(SHOWN.map((call) => customers.call(call))), 60_000);
    customers.start();
  });
  after(async () => {
    await customers?.stop();
    await muster?.close();
    killPrograms();
    await Promise.all(children.map((child) => child.stop('SIGKILL')));
  });

  it('balances the calls of one gRPC channel over the instances of payments', async () => {
    assert.equal(SHOWN.map(({ method }) => method).join(), 'GET,POST');
    await Promise.all(PARTS.map(startInstance));
    await until(() => running.payments.every((child) => customers.cashiers.has(findProgram(child))));
    assert.deepEqual(customers.failures.splice(0), []);
  });

  it('fails no call while all parts are restarted, one instance after the other', async () => {
    const restart = async (part: Part) => {
      for (const old of running[part].splice(0)) {
        assert.match(await old.stop(), /^(exit code (0|143)|SIGTERM)$/, old.output);
        await startInstance(part);
        await customers.waitForCalls();
      }
    };
    await Promise.all(PARTS.map(restart));
    assert.deepEqual(customers.failures.splice(0), []);
  });

  for (const part of PARTS) {
    it(`fails only orders that were in flight when an instance of ${part} is killed`, async (t) => {
      const child = running[part].shift() as Child;
      const program = findProgram(child);
      process.kill(program, 'SIGKILL');
      // Without `musterd run` nobody deregisters the instance, so its callers must find out by themselves.
      await child.stop('SIGKILL');
      await until(() => isDead(program));
      const deadMs = performance.now();
      await customers.waitForCalls();
      const failures = customers.failures.splice(0);
      t.diagnostic(`${failures.length} calls failed`);
      // The catalog gets only GETs, also for an order.
      const isExcused = ({ method, sinceMs }: Failure) =>
        method === 'POST' && sinceMs < deadMs && part !== 'catalog';
      assert.deepEqual(
        failures.filter((failure) => !isExcused(failure)),
        [],
      );
    });
  }

  it('goes on without the registry', async () => {
    await registry.stop('SIGKILL');
    for (let i = 0; i < 5; i++) await customers.waitForCalls();
    assert.deepEqual(customers.failures, []);
  });
});
