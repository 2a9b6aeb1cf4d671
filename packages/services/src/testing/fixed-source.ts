import type { KnownInstance } from '../instance/instance.ts';
import { ListSource } from '../source/list-source.ts';

/** Returns a source of these instances. By default, each is `up`, has the weight 1, and has its URL as its id. */
export function createFixedSource(
  service: string,
  instances: readonly (Partial<KnownInstance> & { url: string })[],
): ListSource {
  const state = { status: 'up', health: 'unknown', weight: 1, createRevision: 0, modRevision: 0 } as const;
  const source = new ListSource();
  source.apply({
    added: instances.map((instance) => ({
      service,
      id: instance.url,
      tags: [],
      metadata: {},
      ...state,
      ...instance,
    })),
  });
  return source;
}
