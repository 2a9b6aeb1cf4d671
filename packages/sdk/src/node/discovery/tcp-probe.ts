import { connect } from 'node:net';
import { Limiter } from '@muster/admission';
import { getErrorCode, INSTANCE_CONNECT_TIMEOUT_MS, type Probe, type ProbeResult } from '@muster/calls';
import { hostAndPort } from '@muster/contract';
import { PROBE_CONCURRENCY } from '../../core/limits.ts';
import { suppressedAtStart } from '../process/trace-context.ts';
import { hangUp } from '../registration/health-probes.ts';

/** Returns a probe that opens TCP connections, a bounded number at a time. */
export function createTcpProbe(): Probe {
  const limiter = new Limiter({ concurrency: PROBE_CONCURRENCY });
  return (url, done) => {
    const cancelled = new AbortController();
    const { signal } = cancelled;
    void limiter.run(undefined, async () => {
      const result = signal.aborted ? 'silent' : await connectTo(url, signal);
      if (!signal.aborted) done(result);
    });
    return () => cancelled.abort();
  };
}

async function connectTo(url: string, signal: AbortSignal): Promise<ProbeResult> {
  const { host, port } = hostAndPort({ url }) ?? {};
  if (!host || !port) return 'refused';
  const socket = suppressedAtStart(() =>
    connect({ host, port, signal, timeout: INSTANCE_CONNECT_TIMEOUT_MS }),
  );
  return new Promise<ProbeResult>((resolve) => {
    socket.on('connect', () => resolve('accepted'));
    // After a stall of this process, the timer runs before a connection that is ready is noticed.
    socket.on('timeout', () => setImmediate(resolve, 'silent'));
    socket.on('error', (error) => resolve(getErrorCode(error) === 'ECONNREFUSED' ? 'refused' : 'silent'));
  }).finally(() => hangUp(socket, INSTANCE_CONNECT_TIMEOUT_MS));
}
