/** etcd's gRPC, by the client of remote clusters. */
import { KvError } from '@muster/contract';
import { connectEtcd, type RemoteEtcd } from '@muster/etcd-client';
import { ask, type Call } from '../../../suites/model/ask.ts';
import { CALL_TIMEOUT_MS, type Door, isWithoutEffect, type Outcome } from './door.ts';

export class GrpcDoor implements Door {
  readonly name = 'grpc';
  readonly #remote: RemoteEtcd;

  constructor(endpoints: readonly string[]) {
    this.#remote = connectEtcd({
      endpoints,
      dialTimeoutMs: 1_500,
      keepaliveTimeMs: 5_000,
      keepaliveTimeoutMs: 2_000,
    });
  }

  async execute(call: Call): Promise<Outcome> {
    try {
      return await ask(this.#remote.api, call, OPTIONS);
    } catch (error) {
      const failure = error as KvError & { cause?: { notSent?: boolean } };
      if (!(error instanceof KvError)) throw error;
      return failure.cause?.notSent === true || isWithoutEffect(failure.code) ? 'refused' : 'unknown';
    }
  }

  async close(): Promise<void> {
    this.#remote.close();
  }
}

const OPTIONS = { timeoutMs: CALL_TIMEOUT_MS };
