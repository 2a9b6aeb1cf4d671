/** The files for systemd, as they are needed where npm has installed the program. */
import { readFileSync } from 'node:fs';
import { MUSTER_VERSION } from '@muster/server/version';

/** These templates are written for a checkout of the repository. */
const SERVER = new URL('../../../../server/deploy/', import.meta.url);

export const TARBALL = `musterd-${MUSTER_VERSION}.tgz`;

export const readUnit = (): string =>
  readFileSync(new URL('muster.service', SERVER), 'utf8')
    .replace('/opt/muster/apps/server/src/main.ts', '/opt/muster/node_modules/musterd/dist/musterd.js server')
    .replace(/^Documentation=.*\n/m, '');

export const readExampleEnvironment = (): string => readFileSync(new URL('etcd.env', SERVER), 'utf8');
