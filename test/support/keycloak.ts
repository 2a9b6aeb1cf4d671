/** The real Keycloak, from its makers' Maven artifact. Only the stress tier needs its 170 MB, so the first start fetches them. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { delimiter, join } from 'node:path';
import { promisify } from 'node:util';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';
import { freePorts } from './ports.ts';

const VERSION = '26.7.3';
const COPY = 'org.apache.maven.plugins:maven-dependency-plugin:2.8:copy';
const QUICK_START = '-XX:TieredStopAtLevel=1 -XX:+UseSerialGC';
const TIMEOUT_MS = 600_000;

const run = promisify(execFile);

export type Keycloak = Awaited<ReturnType<typeof startKeycloak>>;

/** Starts a server in development mode, on loopback and with an empty database. */
export async function startKeycloak() {
  const home = temporaryDirectory('keycloak');
  const env = {
    ...process.env,
    PATH: join(home, 'bin') + delimiter + process.env.PATH,
    JAVA_OPTS: `${QUICK_START} -Xmx1g`,
    // `kcadm.sh` keeps its login in the home folder.
    KC_OPTS: `${QUICK_START} -Duser.home=${home}`,
    KC_BOOTSTRAP_ADMIN_USERNAME: 'admin',
    KC_BOOTSTRAP_ADMIN_PASSWORD: 'admin',
  };
  const options = { cwd: home, env, timeout: TIMEOUT_MS };
  const artifact = `-Dartifact=org.keycloak:keycloak-quarkus-dist:${VERSION}:tar.gz`;
  await run('mvn', ['--batch-mode', '--quiet', COPY, artifact, '-DoutputDirectory=.'], options);
  await run('tar', ['-xzf', `keycloak-quarkus-dist-${VERSION}.tar.gz`, '--strip-components=1'], options);
  const [port] = await freePorts(1);
  const url = `http://127.0.0.1:${port}`;
  const child = new Child('kc.sh', ['start-dev', '--http-host=127.0.0.1', `--http-port=${port}`], options);
  await child.ready(async () => {
    assert.match(child.output, /Listening on/);
    assert.match(await (await fetch(`${url}/realms/master`)).text(), /public_key/);
  }, TIMEOUT_MS);
  /** Runs a shell script in which `kcadm.sh` is logged in as the administrator. */
  const administer = (script: string) => run('sh', ['-ec', script], options);
  await administer(
    `kcadm.sh config credentials --server ${url} --realm master --user admin --password admin`,
  );
  return { url, administer, close: () => child.stop('SIGKILL') };
}
