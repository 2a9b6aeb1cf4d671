/**
 * A client that uses the given SDK. It calls `orders` by name, writes the keys `log/NAME/1`, `log/NAME/2` and so on, and watches
 * them. It prints each fault. When its input ends, it prints the number of acknowledged writes once the watch has delivered them all.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { until } from '../../../support/until.ts';
import { keepCalling, PAUSE_MS } from './calls.ts';

const [sdk = '', name = ''] = process.argv.slice(2);
const { connect } = (await import(sdk)) as typeof import('@muster/sdk');
const muster = connect({ clientName: name });
const prefix = `log/${name}/`;
const ended = new AbortController();
const synced = Promise.withResolvers<void>();
const report = (fault: string) => console.log(`fault ${fault}`.replaceAll('\n', ' '));
let [acknowledged, watched] = [0, 0];

async function keepWatching(): Promise<void> {
  for await (const change of muster.watch(prefix)) {
    if (change.type === 'synced') synced.resolve();
    if (change.type !== 'put') continue;
    // A write that was repeated may appear twice.
    const number = Number(change.entry.value);
    if (number > watched + 1 || change.cause !== 'live')
      report(`the watch went from ${watched} to ${number}, with the cause ${change.cause}`);
    watched = Math.max(watched, number);
  }
}

async function keepWriting(): Promise<void> {
  for (; !ended.signal.aborted; await sleep(2 * PAUSE_MS)) {
    const number = String(acknowledged + 1);
    await muster.kv.put(prefix + number, number, { idempotent: true, timeout: '2m' }).then(
      () => acknowledged++,
      (error) => report(`a write failed: ${error}`),
    );
  }
}

void keepWatching();
await synced.promise;
process.stdin.resume().on('end', () => ended.abort());
console.log('started');
await Promise.all([
  keepWriting(),
  keepCalling((init) => muster.fetch('http://orders.muster/', init), report, ended.signal),
]);
await until(() => watched >= acknowledged);
console.log(`acknowledged ${acknowledged}`);
await muster.close();
