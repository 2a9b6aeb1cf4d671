/** Configurations: their list, their history and their readers. */
import type { LayerId } from '@muster/configs';
import type { ConfigDiff } from '@muster/contract';
import { badRequest } from '../../http/problem-details.ts';
import { headerMap, type Reply } from '../../http/reply.ts';
import type { V1Context } from '../context/context.ts';
import { parseLayer, parseSelection } from '../params/config-names.ts';
import { json } from '../responses/json-response.ts';
import type { Handlers, V1Request } from '../routing/router.ts';
import { CONFIG_CHANGE_HANDLERS } from './config-changes.ts';
import { getConfig } from './config-value.ts';

/** Any of these responses may show a part of a secret. */
const encode = (body: unknown): Reply =>
  json(body, 200, headerMap({ 'cache-control': 'no-store', 'x-content-type-options': 'nosniff' }));

export const CONFIG_HANDLERS = {
  getConfig,
  ...CONFIG_CHANGE_HANDLERS,
  async listConfigs(context, { query, ns, call }) {
    const { configs } = context;
    await context.refuseScopedToken(call);
    const page = await configs.list({ ...query, ns }, call);
    return encode({ ...page, configs: await configs.following.addCounts(page.configs, call) });
  },
  getSecretsKeys: async ({ configs }, { call }) => encode(await configs.encryption.describe(call)),
  listConfigVersions: async ({ configs }, request) =>
    encode(await configs.listVersions(parseLayer(request), request.call)),
  diffConfig: async (context, request) => encode(await diffConfig(context, request)),
  getConfigLayers: async ({ configs }, request) =>
    encode(await configs.listOrigins(parseSelection(request), request.call)),
  listConfigReaders: async ({ configs }, request) =>
    encode(await configs.following.listReaders(parseLayer(request), request.query.limit, request.call)),
} satisfies Partial<Handlers>;

function diffConfig({ configs }: V1Context, request: V1Request<'diffConfig'>): Promise<ConfigDiff> {
  const id = parseLayer(request);
  const from = parseSide(id.name, request.query.from);
  const to = parseSide(id.name, request.query.to);

  if (typeof from !== 'object' && typeof to !== 'object') return configs.diff(id, { from, to }, request.call);
  if (typeof from !== 'number' && typeof to !== 'number')
    return configs.diffNamespaces(from ?? id, to ?? id, request.call);
  throw badRequest('query: from and to must both be versions, or both be namespaces');
}

/** Returns the number of a version, or the layer of a namespace. */
function parseSide(name: string, text: string | undefined): number | LayerId | undefined {
  if (text === undefined) return undefined;
  if (/^\d+$/.test(text)) return Number(text);

  const [ns = '', lane] = text.split('/');
  return { name, ns, lane: lane || undefined };
}
