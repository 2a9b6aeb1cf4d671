import { hostname } from 'node:os';
import { basename } from 'node:path';
import { rawBytes, utf8 } from '@muster/base';
import { CTL_LOCK_HOLDER } from '@muster/contract';
import { acquire } from '../../client/mutex.ts';
import type { RunVerb } from '../../parser/command.ts';
import { runProgram } from '../../process/child.ts';
import { badArgs, CommandFailure } from '../../process/failure.ts';
import { aborted } from '../../process/pause.ts';
import type { LOCK_FLAGS } from './flags.ts';

/** Names the holder as the SDK does. The program's arguments are left out, because they may hold secrets. */
function describeHolder(program: string | undefined): string {
  const running = program === undefined ? '' : ` for ${basename(program)}`;
  return `${CTL_LOCK_HOLDER}${running} on ${hostname()}, process ${process.pid}, since ${new Date().toISOString()}`;
}

/** Holds the lock while the program runs, or until the command is stopped; then gives it back. */
export const lock: RunVerb<typeof LOCK_FLAGS> = async (call) => {
  const [name, ...program] = call.args;
  if (name === undefined || name === '') {
    throw badArgs('lock takes a lock name argument and an optional command to execute');
  }
  const client = await call.connect();
  const wanted = {
    name: rawBytes(name),
    value: utf8(describeHolder(program[0])),
    ttlSeconds: call.flags.ttl,
  };
  const { session, won } = await acquire(client, wanted, call.signal);
  try {
    const { kv, header } = won;
    if (program.length > 0) {
      const variables = {
        ETCD_LOCK_KEY: Buffer.from(kv.key).toString(),
        ETCD_LOCK_REV: String(header.revision ?? 0),
        // The SDK's fence. `ETCD_LOCK_REV` is as in etcdctl, and can exceed the fence of the next holder.
        MUSTER_LOCK_FENCE: String(kv.createRevision),
      };
      // A lease is renewed at a third of its TTL, so it outlives this process by at least twice that.
      const permit = { lost: session.released, endWithinMs: (1000 * call.flags.ttl) / 3 };
      await runProgram(program as [string, ...string[]], variables, permit).catch((error) => {
        if (!session.lost) throw error;
      });
    } else {
      call.io.out(Buffer.concat([kv.key, Buffer.from('\n')]));
      await aborted(session.ended);
    }
    if (session.lost) throw new CommandFailure('session expired');
  } finally {
    // Revoking the lease deletes the lock's key.
    await session.close();
  }
};
