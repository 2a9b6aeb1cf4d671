/**
 * Child process of replace-crash.test.ts: replaces its data file by a defragmented one or by a snapshot, and kills itself
 * before a given step of that. Prints what is durable, `e <tag>`, and which step it was killed before.
 */
import { called, type Fs } from '../../../../packages/disk/src/fs/fs.ts';
import { nodeFs } from '../../../../packages/disk/src/fs/node-fs.ts';
import { openEngine } from '../../../../packages/disk/src/lmdb/engine.ts';
import { openSnapshotStore } from '../../../../packages/disk/src/snapshot/snapshot-store.ts';
import { createUnit } from '../../../../packages/disk/src/testing/units.ts';

const [root, what, killBefore] = process.argv.slice(2) as [string, 'defragment' | 'install', string];
const engine = openEngine(`${root}/kv`, { flushDelayMs: 1 });

function say(line: string): void {
  process.stdout.write(`${line}\n`);
}

function write(count: number): void {
  for (let tag = engine.flushedIndex + 1, end = tag + count; tag < end; tag++) {
    for (const [table, key, value] of createUnit(tag)) engine.put(table, key, value);
    engine.commit(tag);
  }
}

const flush = () => called((done) => engine.flush(done));

/** These writes go into the snapshot. */
write(40);
await flush();
let steps = 0;
let armed = false;
const fs: Fs = new Proxy(nodeFs, {
  get(target, property) {
    const method = (target as unknown as Record<PropertyKey, unknown>)[property] as (...a: unknown[]) => void;
    return (...args: unknown[]) => {
      if (armed && ++steps === Number(killBefore)) {
        say(`k ${String(property)}`);
        // Let the output flush before the kill.
        setImmediate(() => process.kill(process.pid, 'SIGKILL'));
        return;
      }
      method.apply(target, args);
    };
  },
});
const store = await openSnapshotStore(`${root}/snap`, engine, { fs });
const { name } = await new Promise<{ name: string }>((resolve, reject) =>
  store.create((error, snapshot) => (error ? reject(error) : resolve(snapshot))),
);
if (what === 'install') say(`e ${engine.flushedIndex}`);
write(40);
await flush();
if (what === 'defragment') say(`e ${engine.flushedIndex}`);
armed = true;
if (what === 'defragment') await store.defragment();
else await called((done) => store.install(name, done));
write(10);
await flush();
say(`e ${engine.flushedIndex}`);
await engine.close();
