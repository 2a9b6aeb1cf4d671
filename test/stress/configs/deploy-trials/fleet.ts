/** The processes of the instances and of their callers, and the deployment. */
import assert from 'node:assert/strict';
import { fileURLToPath } from 'node:url';
import { Child } from '../../../support/child.ts';
import { note } from '../../../support/journal.ts';
import { until } from '../../../support/until.ts';
import { CALLS_PER_SECOND, SERVICES } from './settings.ts';

const START_MS_MAX = 180_000;
/** The callers have made the calls of this many seconds before the first change. */
const WARM_UP_SECONDS = 5;

type Host = { readonly number: number; readonly child: Child; readonly ports: readonly number[] };

export class Fleet {
  readonly #endpoints: readonly string[];
  readonly #children = new Set<Child>();
  /** The hosts that the load balancer knows, the oldest first. */
  readonly #hosts: Host[] = [];
  #started = 0;
  #callers: Child | undefined;

  constructor(endpoints: readonly string[]) {
    this.#endpoints = endpoints;
  }

  get answers(): number {
    return Number(this.#callers?.output.match(/(?<=^answers )\d+$/gm)?.at(-1) ?? 0);
  }

  async addHost(): Promise<void> {
    const number = this.#started++;
    const child = this.#start('host.child.ts', `${number}`);
    const readPorts = () => /^ports (.*)\n/m.exec(child.output)?.[1]?.split(',').map(Number);
    await child.ready(async () => assert.ok(readPorts()), START_MS_MAX);
    this.#hosts.push({ number, child, ports: readPorts() ?? [] });
  }

  /** Starts a host, and then stops the oldest in order. */
  async replaceHost(): Promise<void> {
    await this.addHost();
    const { number, child } = this.#hosts.shift() as Host;
    this.#tellBalancer();
    note(`the host ${this.#started - 1} replaces the host ${number}, after ${this.answers} answers`);
    await child.stop('SIGTERM');
    this.#children.delete(child);
  }

  async startCalls(): Promise<void> {
    this.#callers = this.#start('callers.child.ts');
    this.#tellBalancer();
    await until(() => this.answers >= WARM_UP_SECONDS * CALLS_PER_SECOND * SERVICES.length);
  }

  #tellBalancer(): void {
    this.#callers?.process.stdin?.write(`${JSON.stringify(this.#hosts.map(({ ports }) => ports))}\n`);
  }

  #start(script: string, ...args: string[]): Child {
    const path = fileURLToPath(new URL(script, import.meta.url));
    const env = { MUSTER_ENDPOINTS: `${this.#endpoints}` };
    const child = new Child(process.execPath, [path, ...args], { env, stdin: 'pipe' });
    this.#children.add(child);
    return child;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#children].map((child) => child.stop('SIGKILL')));
  }
}
