import { connect } from 'node:net';
import { Limiter } from '@muster/admission';
import { hostAndPort } from '@muster/contract';
import { getErrorCode } from '@muster/contract/client';
import {
  createProbe,
  type Dial,
  type DialResult,
  INSTANCE_CONNECT_TIMEOUT_MS,
  type PortProbe,
} from '@muster/services';
import { hangUp } from './health-probes.ts';
import { runDirectly, type Untraced } from './untraced.ts';

/** A caller connects to at most so many expired instances at a time. */
const PROBE_CONCURRENCY = 32;

/** Returns a probe that opens TCP connections, a bounded number at a time. */
export function createTcpProbe(untraced: Untraced = runDirectly): PortProbe {
  const limiter = new Limiter({ concurrency: PROBE_CONCURRENCY });
  const probe = createProbe(createDial(untraced), { nowMs: () => performance.now() });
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

function createDial(untraced: Untraced): Dial {
  return (url, text, waitMs, done) => {
    const cancelled = new AbortController();
    const { signal } = cancelled;
    void connectTo(url, text, waitMs, signal, untraced).then((result) => signal.aborted || done(result));
    return () => cancelled.abort();
  };
}

async function connectTo(url: string, text: string, waitMs: number, signal: AbortSignal, untraced: Untraced) {
  const { host, port } = hostAndPort({ url }) ?? {};
  if (!host || !port) return 'refused';
  const socket = untraced(() => connect({ host, port, signal, timeout: INSTANCE_CONNECT_TIMEOUT_MS }));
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
