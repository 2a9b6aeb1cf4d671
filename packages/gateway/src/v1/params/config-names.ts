import type { LayerId, LayerSelection } from '@muster/configs';
import { isConfigName } from '@muster/contract';
import { badRequest } from '../../http/problem-details.ts';

/** Throws BAD_REQUEST unless each item of a query parameter is the name of a configuration. */
export function requireConfigNames(parameter: string, names: readonly string[]): readonly string[] {
  if (names.every(isConfigName)) return names;

  const expected = 'names of configurations, without @ or white space';
  throw badRequest(`query /${parameter}: expected ${expected}`, [
    { in: 'query', pointer: `/${parameter}`, expected },
  ]);
}

type ConfigRequest = {
  readonly ns: string;
  path(name: string): string;
  readonly query: { readonly lane?: string; readonly over?: readonly string[] };
};

export function parseLayer(request: ConfigRequest): LayerId {
  return { name: request.path('name'), ns: request.ns, lane: request.query.lane };
}

export function parseSelection(request: ConfigRequest): LayerSelection {
  const { lane, over = [] } = request.query;
  return { names: [...requireConfigNames('over', over), request.path('name')], ns: request.ns, lane };
}
