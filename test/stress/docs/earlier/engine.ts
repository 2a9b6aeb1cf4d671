/**
 * Podman in the place of Docker, with a store and a network of its own. It needs root, and Debian's packages podman, runc,
 * netavark, aardvark-dns and debootstrap. No image is pulled: a minimal Debian with this Node stands in for Node's image.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { ROOT } from '../../../../apps/dev/src/repository.ts';
import { temporaryDirectory } from '../../../support/at-exit.ts';
import type { Terminal } from './terminal.ts';

const BASE = join(ROOT, 'node_modules/.cache/muster-test/base-image.tar');
const NODE_HOME = dirname(dirname(process.execPath));
const CERTIFICATES = '/etc/ssl/download.pem';

/** By default Podman asks for higher limits than many machines grant. */
const SETTINGS = '[containers]\ndefault_ulimits = ["nofile=4096:4096", "nproc=4096:4096"]\n';

export const skipWithoutEngine: string | false =
  spawnSync('sh', ['-c', 'command -v podman && command -v debootstrap']).status !== 0 &&
  'needs podman and debootstrap';

async function runLong(terminal: Terminal, script: string): Promise<void> {
  const child = terminal.start(script);
  assert.equal(await child.exited, 'exit code 0', child.output);
}

function createBase(terminal: Terminal): Promise<void> {
  const root = temporaryDirectory('base');
  return runLong(
    terminal,
    `debootstrap --variant=minbase --include=libatomic1 bookworm ${root}; chmod 755 ${root}
    tar -C ${NODE_HOME} -c bin/node bin/npm lib/node_modules/npm | tar -C ${root}/usr/local -x
    tar -C ${root} -cf ${BASE}.unfinished .; mv ${BASE}.unfinished ${BASE}`,
  );
}

export class Engine {
  readonly #terminal: Terminal;
  readonly #podman: string;
  readonly #socket: string;

  constructor(terminal: Terminal) {
    const home = temporaryDirectory('podman');
    this.#terminal = terminal;
    this.#podman = `podman --root=${home}/root --runroot=${home}/run --tmpdir=${home}/tmp --network-config-dir=${home}/networks --network-backend=netavark --runtime=runc`;
    this.#socket = join(home, 'socket');
    terminal.env.DOCKER_HOST = `unix://${this.#socket}`;
    terminal.env.CONTAINERS_CONF = join(home, 'containers.conf');
    writeFileSync(terminal.env.CONTAINERS_CONF, SETTINGS);
  }

  /** Gives the terminal the commands `docker`, and `inside` for what is to run on the engine's host. */
  async start(): Promise<void> {
    const terminal = this.#terminal;
    if (!existsSync(BASE)) await createBase(terminal);
    const changes = `--change=ENV=PATH=/usr/local/bin:/usr/bin:/bin`;
    await runLong(
      terminal,
      `${this.#podman} import ${changes} ${BASE} docker.io/library/node:26-trixie-slim`,
    );

    const service = `ip link set lo up; exec ${this.#podman} system service --time=0 $DOCKER_HOST`;
    const host = terminal.start(`exec unshare --net sh -ec '${service}'`);
    terminal.addCommand('inside', `nsenter --target=${host.process.pid} --net`);
    terminal.addCommand('docker', `inside ${this.#podman}`);
    await host.ready(() => terminal.run(`curl -fsS --unix-socket ${this.#socket} http://engine/_ping`));
  }

  /** A build downloads packages, so it has this machine's network and authorities. */
  build(folder: string, tag: string): Promise<void> {
    const authorities = this.#terminal.env.NODE_EXTRA_CA_CERTS || '/dev/null';
    const trust = `--volume=${authorities}:${CERTIFICATES}:ro --env=NODE_EXTRA_CA_CERTS=${CERTIFICATES}`;
    const flags = `--format=docker --pull=never --network=host ${trust}`;
    return runLong(this.#terminal, `${this.#podman} build ${flags} --tag=docker.io/library/${tag} ${folder}`);
  }

  async close(): Promise<void> {
    await this.#terminal.run(`docker rm --all --force --time=0; docker rmi --all --force`);
  }
}
