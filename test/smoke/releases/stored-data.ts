/** A data directory and a backup that 1.0.0-rc.2 (commit 4a030255) wrote with `test/tools/stored-data`, and what they hold. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { temporaryDirectory } from '../../support/at-exit.ts';

export const KEYS = {
  'f/account': 'balance=1000',
  'f/empty': '',
  'f/large': 'v'.repeat(100_000),
  'f/leased': 'leased',
  [`f/${'long'.repeat(2000)}`]: 'long',
};
export const LEASE = { id: 7, ttlSeconds: 86_400, key: 'f/leased' } as const;
/** The user alice may only read the keys under `f/`. */
export const PASSWORDS = { root: 'password of root', alice: 'password of alice' };

/** The instances, the rules and the versions of the configuration all belong to the service `orders`. */
export const INSTANCES = {
  leased: { url: 'http://192.0.2.1:8080', version: '1', zone: 'a', tags: ['blue'], ttl: 3600 },
  permanent: { url: 'http://192.0.2.2:8080', version: '2', metadata: { team: 'shop' }, permanent: true },
};
export const RULES = {
  routes: [
    { headers: { 'x-beta': '1' }, to: [{ version: '2' }] },
    {
      to: [
        { version: '1', weight: 9 },
        { version: '2', weight: 1 },
      ],
    },
  ],
};
export const CONFIGS = [
  { value: { limit: 1 }, by: 'bob', note: 'the first limit' },
  { value: { limit: 2 }, by: 'carol', note: 'a higher limit' },
];

type StoredData = {
  readonly dataDir: string;
  readonly backup: string;
  /** The release gave `hash` for the keys and their history up to this revision. */
  readonly revision: number;
  readonly hash: number;
};

/** Returns a copy that the caller may change. The data directory is that of a single member named `m1`. */
export function unpackStoredData(): StoredData {
  const directory = temporaryDirectory('stored-data');
  execFileSync('tar', ['-xzf', join(import.meta.dirname, 'data-of-1.0.0-rc.2.tar.gz'), '-C', directory]);
  const { revision, hash } = JSON.parse(readFileSync(join(directory, 'hash.json'), 'utf8'));
  return { dataDir: join(directory, 'data'), backup: join(directory, 'backup.db'), revision, hash };
}
