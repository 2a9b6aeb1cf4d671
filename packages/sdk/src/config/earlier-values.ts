import { utf8Text } from '@muster/base';
import type { ConfigSelection } from '@muster/contract';
import { CONFIG_EARLIER_MAX } from '../core/limits.ts';
import { ACCEPT_JSON } from '../transport/rest-client.ts';
import { SOCKET_CONTEXTS } from '../watch/socket-context.ts';
import type { ConfigValue } from './config-feed.ts';

/** Yields the values that readers had before `from`, newest first. They name their version, but not their layers. */
export async function* readEarlierValues(
  client: object,
  selection: ConfigSelection,
  from: ConfigValue,
): AsyncGenerator<ConfigValue> {
  const { restClient } = SOCKET_CONTEXTS.get(client) ?? {};
  const { epoch, cluster, revision, secret } = from;
  let { tag } = from;

  for (let count = 0; tag && count < CONFIG_EARLIER_MAX; count++) {
    const path = locateEarlier(selection, tag);
    const spec = { method: 'GET', path, headers: ACCEPT_JSON, repeat: 'safe', lacksRevision: true } as const;
    // The history has ended, or the user may read the configuration but not its history.
    const response = await restClient?.call(spec).catch(() => undefined);
    if (!response) return;

    tag = response.header('etag')?.replace(/^(W\/)?"|"$/g, '');
    const version = Number(response.header('muster-config-version')) || undefined;
    yield { text: utf8Text(response.body), tag, epoch, cluster, revision, version, layers: [], secret };
  }
}

function locateEarlier({ names, ns, lane }: ConfigSelection, before: string): string {
  const query = new URLSearchParams({ before, ...(ns && { ns }), ...(lane && { lane }) });
  for (const name of names.slice(0, -1)) query.append('over', name);
  return `/v1/configs/${encodeURIComponent(names.at(-1) as string)}?${query}`;
}
