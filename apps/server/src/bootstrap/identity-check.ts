import { idText } from '@muster/base';
import type { MemberInfo } from '@muster/kv';
import { StartRefused } from '@muster/process';
import type { Config } from '../config/config.ts';
import { sameUrls } from './peer-urls.ts';

/**
 * Refuses to start with another member's name and peer URLs, since this member would then advertise that member's
 * client URLs. Flags that are merely outdated are tolerated.
 */
export async function checkIdentity(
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
