/** Reads that several requests share. */
import type { CallOptions } from '@muster/kv';
import type { V1Context } from './context.ts';

/**
 * Options for a shared read, which must survive the deadline and the disconnect of the caller that started it. It
 * ends when nobody waits for it any more.
 */
function forMany({ limits, reads }: V1Context, call: CallOptions, name: string): CallOptions {
  const { caller } = call;
  return {
    ...call,
    timeoutMs: limits.deadlineMaxMs,
    ...(caller && {
      caller: {
        connection: caller.connection,
        address: caller.address,
        get over() {
          return reads.isAbandoned(name);
        },
      },
    }),
  };
}

/** Concurrent calls with the same `subject` and token share one call of `read`, which starts after they were made. */
export function readShared<T>(
  context: V1Context,
  subject: readonly unknown[],
  call: CallOptions,
  read: (call: CallOptions) => Promise<T>,
): Promise<T> {
  const { token, epoch, caller, timeoutMs = context.limits.deadlineMs } = call;
  const name = JSON.stringify([...subject, token, epoch]);
  return context.reads.get(name, timeoutMs, () => read(forMany(context, call, name)), caller);
}
