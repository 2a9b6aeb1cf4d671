/** A registry of npm's on this machine, in which one packed package is published already. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { plainEnv } from '../../support/packed.ts';

type PublishedHere = {
  /** For an npm that finds it there, with a cache of its own: what it keeps is gone with the test. */
  readonly env: Readonly<Record<string, string>>;
  close(): void;
};

/** All other packages come from where npm finds them otherwise. */
export async function publishHere(tarball: string): Promise<PublishedHere> {
  const run = (file: string, ...args: string[]) =>
    execFileSync(file, args, { encoding: 'utf8', env: plainEnv() });
  const manifest = JSON.parse(run('tar', '-xzOf', tarball, 'package/package.json')) as {
    readonly name: string;
    readonly version: string;
  };
  const elsewhere = run('npm', 'config', 'get', 'registry').trim();
  const bytes = readFileSync(tarball);
  const integrity = `sha512-${createHash('sha512').update(bytes).digest('base64')}`;
  const file = `/${manifest.name}/-/package.tgz`;
  const server = createServer((req, res) => {
    const path = decodeURIComponent(req.url ?? '');
    if (path === file) res.end(bytes);
    else if (path === `/${manifest.name}`) {
      res.setHeader('content-type', 'application/json');
      res.end(JSON.stringify(document()));
    } else res.writeHead(307, { location: new URL(`.${req.url}`, elsewhere).href }).end();
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const registry = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  /** What npm asks first: the versions, and where they are. */
  const document = () => ({
    name: manifest.name,
    'dist-tags': { latest: manifest.version },
    versions: {
      [manifest.version]: {
        ...manifest,
        dist: { tarball: `${registry}${file.slice(1)}`, integrity },
      },
    },
  });
  const env = {
    npm_config_registry: registry,
    npm_config_cache: temporaryDirectory('npm-cache'),
    // A proxy that leads to the other registry does not lead here.
    npm_config_noproxy: [process.env.NO_PROXY ?? process.env.no_proxy, '127.0.0.1'].filter(Boolean).join(),
  };
  return {
    env,
    close: () => {
      server.close();
      server.closeAllConnections();
    },
  };
}
