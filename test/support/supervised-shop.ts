/** A service under `musterd run` that only plain HTTP clients call. With the value `BROKEN`, its program fails every call for an item. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get } from 'node:http';
import type { TestContext } from 'node:test';
import { fileURLToPath } from 'node:url';
import type { ConfigRollout, Instance } from '@muster/contract';
import { Project } from './application.ts';
import { temporaryDirectory } from './at-exit.ts';
import { type Commands, createCommands } from './config-commands.ts';
import { startMuster } from './muster.ts';
import { freePorts } from './ports.ts';
import { until } from './until.ts';

/** The folder of the programs that have real exporters. */
const METERED_PROGRAMS = fileURLToPath(new URL('../tools/foreign/metrics', import.meta.url));

export const BROKEN = '{"shop":{"mode":"broken"}}';
export const HARMLESS = '{"shop":{"mode":"festive"}}';

/** The clients learn of new instances this often, as a load balancer does. */
const REFRESH_MS = 200;

type Start = {
  readonly command: readonly string[];
  /** The flags of `musterd run`. The default gives the program the configuration `shop` as variables. */
  readonly flags?: readonly string[];
  readonly instances?: number;
  /** Whether each instance has a port of its own, so that a change stops the old program first. */
  readonly hasFixedPorts?: boolean;
};

type Load = {
  readonly callsPerSecond: number;
  readonly keepsAlive?: boolean;
  readonly path?: string;
};

type Outcome = {
  readonly status: number;
  readonly output: string;
  readonly rollout: ConfigRollout;
  /** How often `musterd run` has given a program the value. */
  readonly takers: number;
  /** The time from the start of the command until the registry's verdict. */
  readonly tookMs: number;
};

export class SupervisedShop {
  /** How many calls have been answered. */
  answers = 0;
  readonly project: Project;
  readonly ctl: Commands;
  /** The URLs that have answered with 500. */
  readonly failing = new Set<string>();
  /** When the first and the last of those answers came, in milliseconds since 1970. */
  readonly failedAtMs: { first?: number; last?: number } = {};
  readonly #t: TestContext;
  /** All that the supervisors have printed. */
  #log = '';
  #urls: readonly string[] = [];

  private constructor(t: TestContext, project: Project) {
    this.#t = t;
    this.project = project;
    this.ctl = createCommands([project.registry]);
  }

  /** Starts a registry that has a working value. */
  static async create(t: TestContext, env: NodeJS.ProcessEnv = {}): Promise<SupervisedShop> {
    const cluster = await startMuster(1);
    const project = await Project.create({
      MUSTER_ENDPOINTS: `${cluster.endpoints}`,
      CACHE_DIRECTORY: temporaryDirectory('cache'),
      PYTHONPATH: METERED_PROGRAMS,
      PYTHONDONTWRITEBYTECODE: '1',
      ...env,
    });
    t.after(() => project[Symbol.dispose]());
    t.after(() => cluster.close());

    const shop = new SupervisedShop(t, project);
    await shop.ctl.config('set', 'shop', '{"shop":{"mode":"fine"}}');
    return shop;
  }

  /** Starts the instances one after another, and resolves when all serve. */
  async run({ command, flags = ['--config=shop'], instances = 1, hasFixedPorts }: Start): Promise<void> {
    for (const [index, port] of (await freePorts(instances)).entries()) {
      const place = hasFixedPorts ? [`--port=${port}`] : [];
      const { process } = this.project.spawn('run', 'shop', ...flags, ...place, '--', ...command);
      for (const stream of [process.stdout, process.stderr])
        stream?.on('data', (text) => (this.#log += text));
      await this.awaitInstances(index + 1);
    }
  }

  async awaitInstances(count: number): Promise<void> {
    await until(async () => assert.equal((await this.#refresh()).length, count, this.#log));
  }

  /** Calls the instances in turn until the returned function is called, or the test ends. It resolves once each has answered. */
  async call({ callsPerSecond, keepsAlive = true, path = '/items/7' }: Load): Promise<() => void> {
    const agent = new Agent({ keepAlive: keepsAlive });
    const answering = new Set<string>();
    const call = async (url: string): Promise<void> => {
      const [response] = await once(
        get(url + path, { agent }).on('error', () => {}),
        'response',
      );
      answering.add(url);
      this.answers++;
      if (response.resume().statusCode !== 500) return;

      this.failing.add(url);
      this.failedAtMs.last = Date.now();
      this.failedAtMs.first ??= this.failedAtMs.last;
    };

    const startedAtMs = performance.now();
    let calls = 0;
    const catchUp = (): void => {
      for (; calls < ((performance.now() - startedAtMs) * callsPerSecond) / 1000; calls++) {
        const url = this.#urls[calls % this.#urls.length];
        if (url) call(url).catch(() => {});
      }
    };
    const timers = [setInterval(catchUp, 5), setInterval(() => this.#refresh().catch(() => {}), REFRESH_MS)];
    const stop = (): void => {
      for (const timer of timers) clearInterval(timer);
    };
    this.#t.after(stop);
    this.#t.after(() => agent.destroy());

    await until(() => this.#urls.every((url) => answering.has(url)));
    return stop;
  }

  async set(value: string, ...flags: string[]): Promise<Outcome> {
    const startedAtMs = Date.now();
    const { status, stdout, stderr } = await this.ctl.run(['config', 'set', 'shop', value, ...flags]);
    const response = await fetch(`${this.project.registry}/v1/configs/shop/rollout`);
    const rollout = (await response.json()) as ConfigRollout;
    const taking = new RegExp(
      `(is replaced, to take|is reloaded with) shop v${rollout.layers[0]?.version}\\b`,
      'g',
    );
    const takers = this.#log.match(taking)?.length ?? 0;
    const tookMs = new Date(rollout.changedAt).getTime() - startedAtMs;
    return { status, output: stdout + stderr, rollout, takers, tookMs };
  }

  async #refresh(): Promise<readonly string[]> {
    const response = await fetch(`${this.project.registry}/v1/services/shop/instances?status=up`);
    const { instances = [] } = (await response.json()) as { instances?: Instance[] };
    this.#urls = instances.flatMap(({ url }) => url ?? []);
    return this.#urls;
  }
}
