import { GrpcCode, KvError } from '@muster/contract';
import type { EtcdCallOptions, ResponseHeader } from '@muster/kv';
import type { EtcdClient } from '../../client/connect.ts';
import { CommandFailure, errorText } from '../../process/failure.ts';
import { pause } from '../../process/pause.ts';

const RETRY_MS = 250;

type Unary<Q, A> = (request: Q, options?: EtcdCallOptions) => Promise<A>;

/** A server that shuts down cancels the calls that it is serving. */
const OUTAGES: readonly number[] = [GrpcCode.UNAVAILABLE, GrpcCode.DEADLINE_EXCEEDED, GrpcCode.CANCELLED];

const isOutage = ({ row }: KvError) => OUTAGES.includes(row.grpc);
/** A write that timed out may yet be applied, after those that would follow its repetition. */
const isOutageOfWrite = (error: KvError) => isOutage(error) && !/^(DEADLINE|TIMEOUT)/.test(error.code);

/**
 * Returns a client for a command that copies a store. Once the cluster has answered, reads and writes of keys outlast
 * its outages, as watches do, until their signal aborts. A write may be applied twice. They throw a `CommandFailure` if
 * the cluster comes back with another store.
 */
export function withRetries(
  client: EtcdClient,
  role: 'source' | 'destination',
  say: (text: string) => void,
): EtcdClient {
  const { api } = client;
  let first: ResponseHeader | undefined;
  let isAway = false;
  const answered = (header: ResponseHeader) => {
    first ??= header;
    const isOtherEpoch = first.epoch && header.epoch && first.epoch !== header.epoch;
    if (isOtherEpoch || first.clusterId !== header.clusterId)
      throw new CommandFailure(`the ${role} was wiped or restored during the copy: run it again`);
    if (isAway) say(`the ${role} answers again\n`);
    isAway = false;
  };
  const retried =
    <Q, A extends { readonly header: ResponseHeader }>(call: Unary<Q, A>, repeats = isOutage): Unary<Q, A> =>
    async (request, options) => {
      const signal = options?.signal;
      for (;;) {
        try {
          const response = await call(request, options);
          answered(response.header);
          return response;
        } catch (error) {
          if (!first || !signal || signal.aborted || !repeats(KvError.from(error))) throw error;
          if (!isAway)
            say(
              `warning: waiting for the ${role}, which is unavailable or slower than --command-timeout: ${errorText(error)}\n`,
            );
          isAway = true;
          await pause(RETRY_MS, signal);
        }
      }
    };
  return {
    ...client,
    api: {
      ...api,
      range: retried(api.range),
      put: retried(api.put, isOutageOfWrite),
      txn: retried(api.txn, isOutageOfWrite),
    },
  };
}
