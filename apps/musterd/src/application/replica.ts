import { closeSync } from 'node:fs';
import { setTimeout as pause } from 'node:timers/promises';
import { deferred } from '@muster/base';
import type { Say, Service } from '../supervisor/agent.ts';
import { type Stop, SupervisedInstance } from '../supervisor/instance.ts';
import { describeEnding } from '../supervisor/process-group.ts';
import type { Entry } from './file.ts';
import type { Output } from './output.ts';

/** The delay doubles with each crash. A program that has run for `resetMs` begins anew, as under Docker. */
const BACKOFF = { firstMs: 250, mostMs: 30_000, resetMs: 10_000 };

/** Keeps one instance of a service running, by starting its program again after a crash. */
export class Replica {
  readonly service: Service & Entry;
  /** The name before each line of the program's output. */
  readonly label: string;
  instance: SupervisedInstance;
  restarts = 0;
  /** How the latest program has ended, while no other runs. */
  ending: string | undefined;
  readTail = async () => '';
  readonly #settled = deferred<void>();
  /** Resolves when an instance first serves, or the program has ended for good. */
  readonly settled = this.#settled.promise;
  readonly #output: Output;
  readonly #say: Say;
  #isStopped = false;

  /** Lists the instance as starting. */
  constructor(service: Replica['service'], label: string, output: Output) {
    this.service = service;
    this.label = label;
    this.#output = output;
    this.#say = (text) => output.say(`musterd: ${text}`);
    this.instance = new SupervisedInstance(service, this.#say);
  }

  /** Starts the program, and resolves when it will not be started again. */
  async run(): Promise<void> {
    const { restart, register } = this.service;
    for (let delayMs = 0; !this.#isStopped; this.restarts++) {
      const [{ instance }, sinceMs] = [this, performance.now()];
      const { fd, readTail } = this.#output.open(this.label);
      [this.readTail, this.ending] = [readTail, undefined];
      await instance.start(['ignore', fd ?? 1, fd ?? 2]);
      if (fd !== undefined) closeSync(fd);
      void instance.serving.then(this.#settled.resolve);
      const how = await instance.ended;
      await readTail();
      if (this.#isStopped) break;
      this.ending = how === 0 && !register ? 'completed' : describeEnding(how);
      if (restart === 'no' || (restart === 'on-failure' && how === 0)) {
        const hint =
          how === 0 && register
            ? '. A server must stay in the foreground, and a job needs register: false'
            : '';
        this.#say(`${this.label}: ${this.ending}${hint}`);
        break;
      }
      const isRepeated = delayMs > 0 && performance.now() - sinceMs < BACKOFF.resetMs;
      delayMs = isRepeated ? Math.min(2 * delayMs, BACKOFF.mostMs) : BACKOFF.firstMs;
      this.#say(`${this.label}: ${this.ending}, and starts again in ${delayMs / 1000} s`);
      await Promise.all([pause(delayMs), instance.left]);
      if (!this.#isStopped) this.instance = new SupervisedInstance(this.service, this.#say);
    }
    this.#settled.resolve();
  }

  /** Resolves when the program has ended. */
  stop(how: Stop): Promise<unknown> {
    this.#isStopped = true;
    return this.instance.stop(how);
  }
}
