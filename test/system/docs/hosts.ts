/**
 * The hosts of the operator's guide. Each has namespaces of its own for the network, mounts and processes, and runs the real
 * systemd, sshd and sudo. Commands run as an unprivileged user, and nothing in them is replaced. No host has a route to
 * anything but the others, so root's npm installs from a cache.
 */
import assert from 'node:assert/strict';
import { type ChildProcess, execFile, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { atExit, temporaryDirectory } from '../../support/at-exit.ts';
import { skipWithout } from '../../support/debian.ts';
import { plainEnv } from '../../support/packed.ts';
import { until } from '../../support/until.ts';

const BOOT = fileURLToPath(new URL('boot.sh', import.meta.url));
const ADDRESSES = {
  admin: '10.0.0.2',
  member1: '10.0.0.11',
  member2: '10.0.0.12',
  member3: '10.0.0.13',
  spare: '10.0.0.14',
  apps: '10.0.0.21',
};
const NAMESPACES = ['--mount', '--net', '--pid', '--uts', '--ipc', '--cgroup'];
const PATH = '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin';
const COMMAND_TIMEOUT_MS = 120_000;

type Ran = { readonly output: string; readonly status: number };

const execute = promisify(execFile);
const findCgroups = () => /^\S+ (\S+) cgroup2 /m.exec(readFileSync('/proc/mounts', 'utf8'))?.[1];

/** Returns the `skip` option of a test that needs these hosts. In CI it throws instead. */
export function skipWithoutHosts(): string | false {
  const isAble =
    process.getuid?.() === 0 &&
    spawnSync('unshare', [...NAMESPACES, '--fork', 'true']).status === 0 &&
    findCgroups() !== undefined &&
    existsSync('/usr/bin/node');
  if (isAble) return skipWithout('curl', 'ip', 'openssl', 'prometheus', 'ssh', 'sshd', 'sudo', 'systemd');
  const why = 'needs root, namespaces, cgroup2 and /usr/bin/node';
  assert.notEqual(process.env.CI, 'true', why);
  return why;
}

export class Hosts {
  readonly #hosts = new Map<string, Host>();

  /** Every host finds the tarballs in `/mnt`, and root can install them. `earlier` is another release of one of them. */
  async boot(tarballs: readonly string[], earlier?: string): Promise<void> {
    const shared = temporaryDirectory('hosts');
    const files = join(shared, 'files');
    mkdirSync(files);
    chmodSync(files, 0o755);
    for (const tarball of tarballs) cpSync(tarball, join(files, basename(tarball)));
    await execute('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(files, 'id')]);
    const npm = (...args: string[]) => execute('npm', args, { cwd: shared, env: plainEnv() });
    const { stdout: registry } = await npm('config', 'get', 'registry');
    const settings = 'cache=/mnt/cache\noffline=true\naudit=false\nupdate-notifier=false';
    writeFileSync(join(files, 'npmrc'), `${settings}\nregistry=${registry}`, { mode: 0o600 });
    const cached = npm('install', '--no-audit', '--prefix=project', '--cache=files/cache', ...tarballs);
    if (earlier) cpSync(earlier, join(files, 'earlier.tgz'));
    const cachedEarlier =
      earlier && npm('install', '--no-audit', '--prefix=earlier', '--cache=files/cache', earlier);
    for (const name of Object.keys(ADDRESSES)) this.#hosts.set(name, new Host(shared, name));
    await Promise.all([cached, cachedEarlier, this.#connect()]);
  }

  /** The bridge is on the administrator's host. */
  async #connect(): Promise<void> {
    const ip = async (name: string, ...lines: string[]) => {
      const args = [`--target=${await this.#find(name).pid}`, '--net', 'ip', '-batch', '-'];
      const { status, stderr } = spawnSync('nsenter', args, { input: lines.join('\n'), env: { PATH } });
      assert.equal(status, 0, String(stderr));
    };
    await ip('admin', 'link add eth0 type bridge');
    for (const [name, address] of Object.entries(ADDRESSES)) {
      if (name !== 'admin') {
        const pair = `link add ${name} type veth peer name eth0 netns ${await this.#find(name).pid}`;
        await ip('admin', pair, `link set ${name} master eth0 up`);
      }
      await ip(name, `address add ${address}/24 dev eth0`, 'link set eth0 up', 'link set lo up');
      await until(async () => (await this.run(name, 'sudo systemctl is-active ssh')).status === 0);
    }
  }

  /** Runs one line in the shell that the user `ops` has on a host. */
  run(name: string, command: string): Promise<Ran> {
    return this.#find(name).run(command);
  }

  /** Returns the end of each member's log, to explain a failure. */
  async readJournals(): Promise<string> {
    const names = ['member1', 'member2', 'member3', 'spare'];
    const read = (name: string) => this.#find(name).runAsRoot('journalctl -u muster -o cat -n 15');
    return (await Promise.all(names.map(async (name) => `${name}:\n${await read(name)}`))).join('\n');
  }

  async close(): Promise<void> {
    await Promise.all([...this.#hosts.values()].map((host) => host.close()));
  }

  #find(name: string): Host {
    return this.#hosts.get(name) ?? assert.fail(`${name} is no host of the guide`);
  }
}

class Host {
  /** The id of its first process, as this machine sees it. */
  readonly pid: Promise<number>;
  readonly #machine: ChildProcess;
  readonly #cgroup: string;
  #shell: ChildProcess | undefined;
  #output = '';

  constructor(shared: string, name: string) {
    // systemd manages everything below the control group in which it starts.
    const own = /^0::(.*)$/m.exec(readFileSync('/proc/self/cgroup', 'utf8'))?.[1] ?? '';
    this.#cgroup = join(findCgroups() as string, own, `${basename(shared)}-${name}`);
    mkdirSync(this.#cgroup);
    // The host ends with this process, however that ends, and the kernel then removes its mounts and its network.
    const unshare = `setpriv --pdeathsig KILL unshare ${NAMESPACES.join(' ')} --fork --kill-child`;
    const script = `echo $$ >"$0/cgroup.procs" && exec ${unshare} sh "$@"`;
    const machine = spawn('sh', ['-c', script, this.#cgroup, BOOT, shared, name, process.execPath], {
      env: { PATH },
    });
    this.#machine = machine;
    atExit(() => machine.kill('SIGKILL'));
    const errors = machine.stderr.toArray();
    this.pid = Promise.race([
      once(machine.stdout, 'data').then(([text]) => Number(String(text))),
      once(machine, 'exit').then(async () => assert.fail(`${name} did not boot: ${(await errors).join('')}`)),
    ]);
  }

  async run(command: string): Promise<Ran> {
    this.#shell ??= this.#openShell(await this.pid);
    const mark = `--- end of ${Math.random()}`;
    this.#output = '';
    this.#shell.stdin?.write(`{ ${command}\n} </dev/null\nprintf '\\n%s %d\\n' '${mark}' $?\n`);
    const end = new RegExp(`\n${mark} (\\d+)\n`);
    const signal = AbortSignal.timeout(COMMAND_TIMEOUT_MS);
    for (;;) {
      const found = end.exec(this.#output);
      if (found)
        return { output: this.#output.slice(0, found.index).replace(/\n$/, ''), status: Number(found[1]) };
      await once(this.#shell, 'said', { signal }).catch(() =>
        assert.fail(`no end of: ${command}\n${this.#output}`),
      );
    }
  }

  async runAsRoot(command: string): Promise<string> {
    const args = [`--target=${await this.pid}`, ...NAMESPACES, 'sh', '-c', command];
    return (await execute('nsenter', args, { env: { PATH } })).stdout;
  }

  async close(): Promise<void> {
    this.#machine.kill('SIGKILL');
    await until(() => readFileSync(join(this.#cgroup, 'cgroup.events'), 'utf8').includes('populated 0'));
    for (const file of globSync(join(this.#cgroup, '**/cgroup.events')).sort((a, b) => b.length - a.length))
      rmdirSync(join(file, '..'));
  }

  #openShell(pid: number): ChildProcess {
    const asUser = ['setpriv', '--reuid=ops', '--regid=ops', '--init-groups', '--reset-env'];
    const args = [`--target=${pid}`, ...NAMESPACES, ...asUser, 'bash', '--noprofile', '--norc'];
    const shell = spawn('nsenter', args, { env: { PATH } });
    shell.stdout.setEncoding('utf8').on('data', (text: string) => {
      this.#output += text;
      shell.emit('said');
    });
    // The limits of a command are for people, and tests may share their machine.
    shell.stdin.write('exec 2>&1; cd; export ETCDCTL_COMMAND_TIMEOUT=40s ETCDCTL_DIAL_TIMEOUT=20s\n');
    return shell;
  }
}
