import type { EtcdClient } from '../../client/connect.ts';
import { prefixRange } from '../../client/key-range.ts';
import type { Call } from '../../parser/command.ts';
import { Exit, Failure } from '../../process/failure.ts';
import type { PERF_FLAGS } from './definitions.ts';

/** A check needs an empty prefix, so that its cleanup deletes nobody else's keys. */
export async function checkEmpty(client: EtcdClient, prefix: string, signal: AbortSignal): Promise<void> {
  if (prefix === '') throw new Failure('--prefix: expected at least one character', Exit.BAD_ARGS);
  const { kvs } = await client.api.range({ ...prefixRange(prefix), limit: 1 }, client.options(signal));
  if (kvs.length === 0) return;
  throw new Failure(
    `prefix ${JSON.stringify(prefix)} has keys. Delete with etcdctl del --prefix ${prefix} first.`,
    Exit.INVALID_INPUT,
  );
}

/** Takes no signal, because it must also run after an interruption. */
export async function cleanUp(call: Call<typeof PERF_FLAGS>, client: EtcdClient): Promise<void> {
  const { prefix } = call.flags;
  const { header } = await client.api.deleteRange(prefixRange(prefix), {});
  if (call.flags['auto-compact']) {
    call.io.out(`Compacting with revision ${header.revision ?? 0}\n`);
    await client.api.compact({ revision: header.revision ?? 0, physical: true }, {});
    call.io.out(`Compacted with revision ${header.revision ?? 0}\n`);
  }
  if (!call.flags['auto-defrag']) return;
  for (const endpoint of call.globals.endpoints) {
    const { api } = await call.connect([endpoint]);
    call.io.out(`Defragmenting ${JSON.stringify(endpoint)}\n`);
    await api.defragment({});
    call.io.out(`Defragmented ${JSON.stringify(endpoint)}\n`);
  }
}
