import { idText } from '@muster/base';
import type { MemberInfo } from '@muster/kv';
import { StartRefused } from '@muster/port/start-refused';
import type { Config } from '../config/config.ts';
import { sameUrls } from './peer-urls.ts';

/**
 * Data counts for more than flags, whose members and URLs may be those of long ago. But one that has the name and the peer
 * URLs of another member was given that one's environment: it would tell everybody that clients find it there.
 */
export async function checkEnvironment(
  config: Pick<Config, 'name' | 'dataDir' | 'advertisePeerUrls'>,
  memberId: bigint,
  members: readonly MemberInfo[],
): Promise<void> {
  const own = members.find(({ id }) => id === memberId);
  const other = members.find(({ id, name }) => id !== memberId && name === config.name);
  if (own === undefined || other === undefined || own.name === config.name) return;
  if (!(await sameUrls(config.advertisePeerUrls, other.peerUrls))) return;
  throw new StartRefused(
    `the data directory ${config.dataDir} is that of member ${own.name} (${idText(own.id)}, ${own.peerUrls.join(' ')}), ` +
      `but --name=${config.name} and --initial-advertise-peer-urls=${config.advertisePeerUrls.join(',')} are those of ` +
      `member ${idText(other.id)}: expected the flags of ${own.name}, or the data of ${other.name}`,
  );
}
