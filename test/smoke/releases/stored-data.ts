/** The data directories, backups and caches that releases wrote with `test/tools/stored-data`, and what they hold. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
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

/** The commits of the releases that have an archive. The first had no layers, no secrets and no cache of `musterd run`. */
export const RELEASES = ['4a030255', '28890b87'] as const;

/** Each row has the arguments of `ctl config set`. */
export const LAYERS = [
  ['shop', '# the default\ndb: { host: main, pool: 5 }\n', '--format=yaml'],
  ['shop', 'db.host = "prod"\n', '--format=toml', '--namespace=prod'],
  ['shop', '{"db":{"pool":1}}', '--namespace=prod', '--lane=eva'],
  ['db', 'PASSWORD=old', '--format=env', '--secret'],
  ['db', 'PASSWORD=new', '--format=env', '--secret'],
] as const;

/** The command whose cache is stored, without its program. It runs in the namespace `prod`. */
export const RUN = ['run', 'shop', '--config=shop=shop.json', '--config=db', '--', process.execPath, '-e'];

/** Makes `url` the address of the project's own registry, so that the names of the cached values do not depend on it. */
export function writeNote(project: string, url: string): void {
  mkdirSync(join(project, '.muster'), { recursive: true });
  writeFileSync(join(project, '.muster/registry.json'), JSON.stringify({ urls: [url] }));
}

type StoredData = {
  /** The folder in which `musterd run` has cached its values. The SDK's `cache.json` lies in it too. */
  readonly project: string;
  readonly dataDir: string;
  readonly backup: string;
  /** The release gave `hash` for the keys and their history up to this revision. */
  readonly revision: number;
  readonly hash: number;
};

/** Returns a copy that the caller may change. The data directory is that of a single member named `m1`. */
export function unpackStoredData(release: (typeof RELEASES)[number]): StoredData {
  const directory = temporaryDirectory('stored-data');
  execFileSync('tar', [
    '--no-same-owner',
    '-xzf',
    join(import.meta.dirname, `data-of-${release}.tar.gz`),
    '-C',
    directory,
  ]);
  const { revision, hash } = JSON.parse(readFileSync(join(directory, 'hash.json'), 'utf8'));
  const project = join(directory, 'project');
  return { project, dataDir: join(directory, 'data'), backup: join(directory, 'backup.db'), revision, hash };
}
