import { Configs } from '@muster/configs';
import type { Registry } from '@muster/registry';
import { inlineWorker } from '../../configs/test/inline-worker.ts';

/** Returns what `/v1` serves, for a store without users. The configurations do not follow the store yet. */
export function toResources(registry: Registry) {
  return {
    registry,
    configs: new Configs({ registry, worker: inlineWorker, identify: async () => undefined }),
  };
}
