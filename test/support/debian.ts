/** The programs and libraries that tests take from Debian's packages. */
import { existsSync, globSync } from 'node:fs';
import { delimiter, resolve } from 'node:path';
import { missing } from './missing.ts';

const ARCHITECTURE = process.arch === 'arm64' ? 'aarch64' : 'x86_64';
const PYTHON_MODULES = '/usr/lib/python3/dist-packages';
/** Each release of Debian has another version. */
const POSTGRESQL = '/usr/lib/postgresql/*/bin';

/** Each entry has the package, and the file if that is not a command of the entry's name. */
const PROGRAMS = {
  chromium: ['chromium'],
  // It spares the browser's own interface. The tests of foreign pages and proxies use the whole browser.
  'chromium-headless-shell': ['chromium-headless-shell'],
  curl: ['curl'],
  dig: ['bind9-dnsutils'],
  dnsperf: ['dnsperf'],
  etcd: ['etcd-server'],
  etcdctl: ['etcd-client'],
  h2load: ['nghttp2-client'],
  haproxy: ['haproxy'],
  ip: ['iproute2'],
  javac: ['default-jdk-headless'],
  jq: ['jq'],
  libfaketime: ['libfaketime', `/usr/lib/${ARCHITECTURE}-linux-gnu/faketime/libfaketimeMT.so.1`],
  mariadb: ['mariadb-client-core'],
  mariadbd: ['mariadb-server-core'],
  'mkfs.ext4': ['e2fsprogs'],
  mvn: ['maven'],
  nginx: ['nginx-light'],
  openssl: ['openssl'],
  patroni: ['patroni', `${PYTHON_MODULES}/patroni/dcs/etcd3.py`],
  pgbouncer: ['pgbouncer'],
  postgres: ['postgresql', `${POSTGRESQL}/postgres`],
  prometheus: ['prometheus'],
  promtool: ['prometheus'],
  python3: ['python3', '/usr/bin/python3'],
  'python3-etcd3': ['python3-etcd3', `${PYTHON_MODULES}/etcd3`],
  'python3-etcd3gw': ['python3-etcd3gw', `${PYTHON_MODULES}/etcd3gw`],
  'redis-server': ['redis-server'],
  ssh: ['openssh-client'],
  sshd: ['openssh-server'],
  strace: ['strace'],
  sudo: ['sudo'],
  systemd: ['systemd', '/lib/systemd/systemd'],
  time: ['time'],
  wrk: ['wrk'],
} as const;

type Name = keyof typeof PROGRAMS;

/** Returns the path of a program. If it is not installed, this warns and returns `undefined`, or throws in CI. */
export function debianProgram(name: Name): string | undefined {
  return find(name) ?? missing(name);
}

/** Returns the `skip` option for a test that needs all of these programs. */
export function skipWithout(...names: readonly Name[]): string | false {
  const absent = names.filter((name) => debianProgram(name) === undefined);
  return absent.length > 0 && `needs ${absent.join(', ')}`;
}

/** Returns the packages that this machine lacks. */
export function missingPackages(): string[] {
  return (Object.keys(PROGRAMS) as Name[]).filter((name) => !find(name)).map((name) => PROGRAMS[name][0]);
}

function find(name: Name): string | undefined {
  const [, file = name] = PROGRAMS[name];
  if (file.includes('*')) return globSync(file)[0];
  // Servers such as nginx are not on the path of a user without root.
  const folders = [...(process.env.PATH ?? '').split(delimiter), '/usr/sbin'];
  return folders.map((folder) => resolve(folder, file)).find((path) => existsSync(path));
}
