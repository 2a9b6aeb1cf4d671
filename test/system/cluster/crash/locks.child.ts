/** A program that wants many locks, and tells the test what it believed and wrote while it had them. */
import assert from 'node:assert/strict';
import { setTimeout as delay } from 'node:timers/promises';
import { connect } from '@muster/sdk';

const muster = connect();
let isOver = false;
process.on('message', () => {
  isOver = true;
  void muster.close();
});
// The SDK must keep a waiting program alive without the help of this channel.
process.channel?.unref();

/** The same for all processes of the machine. */
const now = () => Number(process.hrtime.bigint()) / 1e6;
const tell = (news: object) => process.send?.({ client: process.pid, ...news });

async function compete(name: string): Promise<void> {
  while (!isOver) {
    const turn = muster.lock(name, { ttl: '2s' }, async ({ signal, fence: token }) => {
      const from = now();
      // A time counts as held only if the signal had not fired after it. This applies to `from` too, because a pause
      // can follow the SDK's own check.
      if (signal.aborted) return tell({ name, token, isLostAtStart: true });
      let to = from;
      for (let at = from; !signal.aborted; at = now()) {
        to = at;
        await delay(Math.random() * 300);
        // Without another look, as a program does that stood still after it had looked.
        tell({ name, token, write: true });
        if (Math.random() < 0.15) break;
      }
      return tell({ name, token, from, to, isLost: signal.aborted });
    });
    // Where no member answers for long, it fails.
    await turn.catch((error) => assert.ok(isOver || error.retryable, error));
    await delay(Math.random() * 50);
  }
}

await Promise.all(process.argv.slice(2).map(compete));
process.disconnect?.();
