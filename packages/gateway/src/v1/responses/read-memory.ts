import type { MemoryBudget } from '@muster/admission';
import { KvError } from '@muster/contract';
import type { Caller, EtcdCallOptions } from '@muster/kv';

/** Charges the bytes that an unfinished result has gained. Throws if the client has left or has been evicted. */
export type Hold = (bytes: number) => void;

/**
 * Runs `gather`, which collects the results of several reads and tells `hold` what it adds. That is charged whenever
 * its call is. If the client is evicted, the call is over, and this throws TOO_MANY_REQUESTS.
 */
export async function withReadMemory<T>(
  budget: MemoryBudget,
  call: EtcdCallOptions,
  gather: (call: EtcdCallOptions, hold: Hold) => Promise<T>,
): Promise<T> {
  const { address = '', connection = call } = call.caller ?? {};
  let isEvicted = false;
  const share = budget.share({ address, connection }, () => (isEvicted = true));
  let keptBytes = 0;
  const caller: Caller = {
    address: call.caller?.address,
    connection,
    get aborted() {
      return isEvicted || call.caller?.aborted === true;
    },
    hold: (bytes) => void (isEvicted || share.hold(keptBytes + bytes)),
  };
  const hold: Hold = (bytes) => {
    keptBytes += bytes;
    caller.hold?.(0);
    if (caller.aborted) throw new KvError('CANCELED');
  };
  try {
    return await gather({ ...call, caller }, hold);
  } catch (error) {
    throw isEvicted ? new KvError('TOO_MANY_REQUESTS') : error;
  } finally {
    share.hold(0);
  }
}
