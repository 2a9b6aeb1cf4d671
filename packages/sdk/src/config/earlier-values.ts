import type { ConfigSelection } from '@muster/contract';
import { configs } from '../admin/configs.ts';
import { send } from '../admin/request.ts';
import type { Client } from '../client.ts';
import { CONFIG_EARLIER_MAX } from '../core/limits.ts';
import type { ConfigValue } from './config-feed.ts';

/** Yields the values that readers had before `from`, newest first. They name their version, but not their layers. */
export async function* readEarlierValues(
  client: Pick<Client, 'kv'>,
  { names, ns, lane }: ConfigSelection,
  from: ConfigValue,
): AsyncGenerator<ConfigValue> {
  const { epoch, revision, secret } = from;
  const request = configs.get({ name: names.at(-1) as string, ns, lane }, { over: names.slice(0, -1) });
  let { tag } = from;

  for (let count = 0; count < CONFIG_EARLIER_MAX; count++) {
    // The history has ended, or the user may read the configuration but not its history.
    const response = await send(client, { ...request, query: { ...request.query, before: tag } }).catch(
      () => {},
    );
    if (!response) return;

    tag = response.header('etag')?.replace(/^(W\/)?"|"$/g, '');
    const version = Number(response.header('muster-config-version')) || undefined;
    yield { text: response.body, tag, epoch, revision, version, layers: [], secret };
  }
}
