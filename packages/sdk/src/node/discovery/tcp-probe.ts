import { connect } from 'node:net';
import { Limiter } from '@muster/admission';
import { hostAndPort } from '@muster/contract';
import { getErrorCode } from '@muster/contract/client';
import {
  createProbe,
  type Dial,
  type DialResult,
  INSTANCE_CONNECT_TIMEOUT_MS,
  type Probe,
} from '@muster/services';
import { PROBE_CONCURRENCY } from '../../core/limits.ts';
import { nodeClock } from '../process/node-clock.ts';
import { suppressedAtStart } from '../process/trace-context.ts';
import { hangUp } from '../registration/health-probes.ts';

/** Returns a probe that opens TCP connections, a bounded number at a time. */
export function createTcpProbe(): Probe {
  const limiter = new Limiter({ concurrency: PROBE_CONCURRENCY });
  const probe = createProbe(dial, nodeClock);
  return (url, done) => {
    let isCancelled = false;
    let cancel = () => {};
    const start = (release: () => void) => {
      if (isCancelled) return release();
      const off = probe(url, (result) => {
        release();
        done(result);
      });
      cancel = () => {
        off();
        release();
      };
    };
    void limiter.run(undefined, () => new Promise<void>(start));
    return () => {
      isCancelled = true;
      cancel();
    };
  };
}

const dial: Dial = (url, text, waitMs, done) => {
  const cancelled = new AbortController();
  const { signal } = cancelled;
  void connectTo(url, text, waitMs, signal).then((result) => signal.aborted || done(result));
  return () => cancelled.abort();
};

async function connectTo(url: string, text: string, waitMs: number, signal: AbortSignal) {
  const { host, port } = hostAndPort({ url }) ?? {};
  if (!host || !port) return 'refused';
  const socket = suppressedAtStart(() =>
    connect({ host, port, signal, timeout: INSTANCE_CONNECT_TIMEOUT_MS }),
  );
  return new Promise<DialResult>((resolve) => {
    let isConnected = false;
    socket.on('connect', () => {
      isConnected = true;
      socket.setTimeout(waitMs);
      if (text) socket.write(text);
    });
    socket.on('data', () => resolve('data')).on('end', () => resolve('closed'));
    // After a stall of this process, the timer runs before what has happened meanwhile is noticed.
    socket.on('timeout', () => {
      const wasConnected = isConnected;
      setImmediate(() => wasConnected === isConnected && resolve(isConnected ? 'open' : 'silent'));
    });
    socket.on('error', (error) => {
      const code = getErrorCode(error);
      // A reset can overtake the news that the connection was made.
      resolve(
        isConnected || code === 'ECONNRESET' ? 'closed' : code === 'ECONNREFUSED' ? 'refused' : 'silent',
      );
    });
  }).finally(() => hangUp(socket, INSTANCE_CONNECT_TIMEOUT_MS));
}
