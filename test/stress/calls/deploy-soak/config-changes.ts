/** Changes the soak's configuration over and over, and checks what its readers make of that. */
import assert from 'node:assert/strict';
import type { ConfigRollout } from '@muster/contract';
import type { Client } from '@muster/sdk';
import { configs, send } from '@muster/sdk/admin';
import { note } from '../../../support/journal.ts';
import { until } from '../../../support/until.ts';
import { SETTINGS } from './settings.ts';

/** The changes take turns in this order. */
const KINDS = [
  { kind: 'tried', now: false, delayMs: 190, expected: 'promoted' },
  { kind: 'invalid', now: false, delayMs: -1, expected: 'refused' },
  { kind: 'urgent', now: true, delayMs: 200, expected: 'promoted' },
] as const;

/** A caller that lasts through the soak, with the numbers of the changes that it has used. */
type Reader = { readonly name: string; readonly changes: readonly number[] };

export class ConfigChanges {
  readonly counts = { tried: 0, invalid: 0, urgent: 0 };
  readonly #muster: Client;
  readonly #readers: readonly Reader[];
  #number = 0;

  constructor(muster: Client, readers: readonly Reader[]) {
    this.#muster = muster;
    this.#readers = readers;
  }

  /** Makes one change. All readers must end with a valid one, and none may use an invalid one. */
  async runNext(): Promise<void> {
    const { kind, now, delayMs, expected } = KINDS[this.#number % KINDS.length] as (typeof KINDS)[number];
    const change = ++this.#number;
    const { state, reason } = await this.#set(JSON.stringify({ change, delayMs }), now);
    note(`the ${kind} change ${change} of the configuration is ${state}`);
    assert.equal(state, expected, reason);

    if (state === 'promoted')
      await until(() => this.#readers.every(({ changes }) => changes.at(-1) === change));
    else
      for (const { name, changes } of this.#readers) assert.ok(!changes.includes(change), `${name} used it`);
    this.counts[kind]++;
  }

  /** A change that meets an election is sent again. */
  #set(text: string, now: boolean) {
    return until(async () => {
      try {
        const { body } = await send(this.#muster, configs.set(SETTINGS, { text }, { now, wait: '1m' }));
        return body;
      } catch (error) {
        const { problem } = error as { problem?: { rollout?: ConfigRollout } };
        if (!problem?.rollout) throw error;
        return problem.rollout;
      }
    });
  }
}
