/** `EtcdApi` and `ConcurrencyApi` on a remote cluster: the table of methods, plus the few calls that need more. */

import { equalBytes, sleep } from '@muster/base';
import { KvError } from '@muster/contract';
import { METHOD_ROWS, type Method } from '@muster/etcd';
import type { ConcurrencyApi, EtcdApi, EtcdCallOptions } from '@muster/kv';
import type { CallSender } from './call-sender.ts';
import type { KeepAlives } from './lease-keep-alives.ts';
import { CLIENT_LIMITS } from './limits.ts';
import { streamed } from './server-stream.ts';
import type { RemoteWatches } from './watch-client.ts';

/** Builds one function per row of the table. Bidirectional streams are left to the caller. */
function createCalls<Api>(sender: CallSender, servedBy: Method['servedBy']): Api {
  const calls: Record<string, unknown> = {};
  for (const [name, method] of METHOD_ROWS) {
    if (method.servedBy !== servedBy || method.type === 'bidi_stream') continue;
    const call = (request: unknown = {}, options?: EtcdCallOptions) =>
      method.type === 'unary'
        ? sender.unary(method, request, options)
        : streamed(sender, method, request, options);
    calls[name] = method.takesRequest ? call : (options?: EtcdCallOptions) => call({}, options);
  }
  return calls as Api;
}

/** Calls that concern a single member, such as `status`, go to whichever member the balancer picks. */
export function remoteApi(sender: CallSender, watches: RemoteWatches, keepAlives: KeepAlives): EtcdApi {
  const calls = createCalls<Omit<EtcdApi, 'watch' | 'leaseKeepAlive'>>(sender, 'api');
  return {
    ...calls,
    watch: (request, sink, options) => watches.watch(request, sink, options),
    leaseKeepAlive: ({ id }, options) => keepAlives.renew(id, options),
    status: (options) => calls.status(options?.requireLeader ? { ...options, requireLeader: true } : options),
    async hashKv(request, options) {
      const response = await calls.hashKv(request, options);
      if (response.hashRevision > 0) return response;
      // Servers before 3.6 do not report the revision. It is the requested one, or else their current one.
      return { ...response, hashRevision: request.revision || (response.header.revision ?? 0) };
    },
  };
}

export function remoteConcurrency(sender: CallSender): ConcurrencyApi {
  const calls = createCalls<ConcurrencyApi>(sender, 'concurrency');
  return {
    ...calls,
    /** Reconnects when the member is lost, and skips the leaders that it has already yielded. */
    async *observe(request, options) {
      let yielded = 0;
      let key = new Uint8Array();
      for (;;) {
        try {
          for await (const response of calls.observe(request, options)) {
            // A successor's key can be older than the last value of its predecessor.
            if (response.kv.modRevision <= yielded && equalBytes(response.kv.key, key)) continue;
            key = new Uint8Array(response.kv.key);
            yielded = response.kv.modRevision;
            yield response;
          }
          return;
        } catch (error) {
          const lost = error instanceof KvError && error.row.retryable && yielded > 0;
          if (!lost || options?.signal?.aborted) throw error;
          await sleep(sender.clock, CLIENT_LIMITS.watchReopenFirstMs, options?.signal);
        }
      }
    },
  };
}
