/** Configurations: their list, their history and their readers. */
import { headerMap, type Reply } from '../../http/reply.ts';
import { parseLayer, parseSelection } from '../params/config-names.ts';
import { json } from '../responses/json-response.ts';
import type { Handlers } from '../routing/router.ts';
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
  listConfigVersions: async ({ configs }, request) =>
    encode(await configs.listVersions(parseLayer(request), request.call)),
  diffConfig: async ({ configs }, request) =>
    encode(await configs.diff(parseLayer(request), request.query, request.call)),
  getConfigLayers: async ({ configs }, request) =>
    encode(await configs.listOrigins(parseSelection(request), request.call)),
  listConfigReaders: async ({ configs }, request) =>
    encode(await configs.following.listReaders(parseLayer(request), request.query.limit, request.call)),
} satisfies Partial<Handlers>;
