import { join } from 'node:path';
import { utf8 } from '@muster/base';
import { openKeyFile } from '@muster/daemon/secrets-key-file';
import { nodeFs, writeFileAtomic } from '@muster/disk';
import type { Member } from '@muster/member';
import type { Startup } from './startup.ts';

const DEFAULT_FILE = 'secrets-key';

/** Without `--secrets-key-file`, the keys are in the data directory, where a member that is alone makes its first. */
export function openMemberKeyFile({ config, runtime }: Startup, member: Member) {
  const { name, dataDir, secretsKeyFile } = config;
  const own = {
    mayCreate: () => member.machine.members().length === 1,
    write: (text: string) => writeFileAtomic(nodeFs, dataDir, DEFAULT_FILE, utf8(text)),
  };
  const file = secretsKeyFile ? { path: secretsKeyFile } : { path: join(dataDir, DEFAULT_FILE), own };
  return openKeyFile({ server: `member ${name}`, ...file }, runtime.clock, runtime.log);
}
