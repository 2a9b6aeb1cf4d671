import { runProgram } from '../child.ts';
import { badArgs, Failure } from '../failure.ts';
import type { Run } from '../line/command.ts';
import { aborted } from '../pause.ts';
import { bytesOf } from '../range.ts';
import { acquire } from '../session.ts';
import type { LOCK_FLAGS } from '../tree/other.ts';

/** Holds the lock while the program runs, or until the command is stopped; then gives it back. */
export const lock: Run<typeof LOCK_FLAGS> = async (call) => {
  const [name, ...program] = call.args;
  if (name === undefined || name === '') {
    throw badArgs('lock takes a lock name argument and an optional command to execute');
  }
  const client = await call.connect();
  const { session, won } = await acquire(client, call.flags.ttl, call.signal, ({ lease, ended }) =>
    client.concurrency.lock({ name: bytesOf(name), lease }, { signal: ended }),
  );
  try {
    const { key, header } = won;
    if (program.length > 0) {
      const variables = {
        ETCD_LOCK_KEY: Buffer.from(key).toString(),
        ETCD_LOCK_REV: String(header.revision ?? 0),
      };
      await runProgram(program as [string, ...string[]], variables, session.released).catch((error) => {
        if (!session.lost) throw error;
      });
    } else {
      call.io.out(Buffer.concat([key, Buffer.from('\n')]));
      await aborted(session.ended);
    }
    if (session.lost) throw new Failure('session expired');
  } finally {
    // Revoking the lease deletes the lock's key.
    await session.close();
  }
};
