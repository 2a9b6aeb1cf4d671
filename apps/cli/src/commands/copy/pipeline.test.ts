import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextIteration } from 'node:timers/promises';
import { Prng } from '@muster/base';
import { Pipeline } from './pipeline.ts';

/** A destination that takes a change only behind the one before it, and at times says nothing or hears out of order. */
class Destination {
  readonly taken: number[] = [];
  sent = 0;
  widest = 0;
  #underWay = 0;
  readonly #prng: Prng;
  readonly #trouble: number;

  constructor(prng: Prng, trouble: number) {
    this.#prng = prng;
    this.#trouble = trouble;
  }

  async send({ revision }: { revision: number }): Promise<boolean> {
    this.sent++;
    this.widest = Math.max(this.widest, ++this.#underWay);
    if (this.#prng.chance(this.#trouble))
      for (let i = this.#prng.int(1, 4); i > 0; i--) await nextIteration();
    await nextIteration();
    this.#underWay--;
    if ((this.taken.at(-1) ?? 0) !== revision - 1) return false;
    this.taken.push(revision);
    return !this.#prng.chance(this.#trouble);
  }
}

async function run(seed: string, trouble: number) {
  const destination = new Destination(new Prng(seed), trouble);
  const done: number[] = [];
  const pipeline = new Pipeline<{ revision: number }>({
    send: (change) => destination.send(change),
    settle: async (changes) =>
      changes.filter(({ revision }) => revision <= (destination.taken.at(-1) ?? 0)).length,
    apply: async ({ revision }) => void destination.taken.push(revision),
    onDone: ({ revision }) => done.push(revision),
    widthMax: 16,
  });
  const all = Array.from({ length: 500 }, (_, i) => i + 1);
  for (const revision of all) await pipeline.add({ revision });
  await pipeline.drain();
  assert.deepEqual(destination.taken, all, `seed ${seed}`);
  assert.deepEqual(done, all, `seed ${seed}`);
  return destination;
}

test('changes go on their way together and arrive in their order', async () => {
  const { sent, widest } = await run('quiet', 0);
  assert.deepEqual([sent, widest], [500, 16]);
});

test('whatever is lost, late or unanswered, each change is done once and in its place', async () => {
  for (let seed = 0; seed < 20; seed++) await run(String(seed), 0.05);
});
