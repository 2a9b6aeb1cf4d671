import { DEFAULT_NAMESPACE, namingTarget } from '@muster/contract';
import type { Client } from '../../client.ts';
import { toMusterError } from '../../core/errors.ts';
import type { Logger } from '../../core/events.ts';
import { type RawValue, rawCodec } from '../../kv/codec.ts';
import type { InstanceDescription, Registration } from '../../services/services.ts';
import type { Watch } from '../../watch/kv-watch.ts';

export type EtcdNamingKeyOptions = {
  readonly client: Client;
  readonly namespace: string | undefined;
  readonly logger: Logger;
};

/**
 * Watches the key that `etcdNaming` gives an instance, and registers again when it is missing, because nothing else
 * creates it. If the key is rightly absent, as during an operator's drain, that registration changes nothing.
 */
export class EtcdNamingKey {
  readonly #registration: Registration;
  readonly #parts: EtcdNamingKeyOptions;
  #watch: Watch<RawValue> | undefined;

  constructor(registration: Registration, parts: EtcdNamingKeyOptions) {
    this.#registration = registration;
    this.#parts = parts;
    registration.on('state', ({ state }) => {
      if (state === 'gone') void this.#watch?.close();
    });
  }

  /** Follows the target that the registry has confirmed. `undefined` keeps the present one. */
  follow(etcdNaming: InstanceDescription['etcdNaming']): void {
    if (etcdNaming === undefined) return;
    void this.#watch?.close();
    const { name, id, state } = this.#registration;
    const { client, namespace = DEFAULT_NAMESPACE, logger } = this.#parts;
    const target = namingTarget({ ns: namespace, service: name }, etcdNaming);
    if (target === undefined || state === 'gone') return;
    const key = `${target}/${id}`;
    this.#watch = client.watch({ key }, { codec: rawCodec });
    this.#restore(this.#watch).catch((thrown) => {
      const { code, message } = toMusterError(thrown);
      if (code !== 'CLOSED') logger.warn(`Muster: ${key} is no longer restored if it is deleted: ${message}`);
    });
  }

  async #restore(watch: Watch<RawValue>): Promise<void> {
    let isThere = false;
    for await (const { changes } of watch.batches()) {
      for (const { type } of changes) if (type !== 'synced') isThere = type === 'put';
      if (isThere || this.#registration.state === 'draining') continue;
      // The registration logs a refusal and tries again by itself.
      await this.#registration.update({}).catch(() => {});
    }
  }
}
