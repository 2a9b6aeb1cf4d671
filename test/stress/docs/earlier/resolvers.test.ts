/** The last release's settings for resolvers that forward Muster's zone. All run in a network of their own, which has no way out. */
import assert from 'node:assert/strict';
import { chownSync, globSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { installCoreDns } from '../../../support/conda.ts';
import { unpackDebianPackages } from '../../../support/debian-unpacked.ts';
import { Examples } from './examples.ts';
import { Terminal } from './terminal.ts';

const DNS = 'docs/guide/dns.md';
const NOBODY = 65534;
const CAPABILITIES = '+dac_override,+net_bind_service,+net_raw,+setpcap';
/** As root, a resolver would change to its own user, whom only an installation creates. */
const AS_NOBODY = `setpriv --reuid=${NOBODY} --inh-caps=${CAPABILITIES} --ambient-caps=${CAPABILITIES}`;
const examples = new Examples(import.meta.filename);
const debian = await unpackDebianPackages('dnsmasq-base', 'unbound', 'bind9', 'systemd-resolved');
const libraries = globSync(`${debian}/{usr/,}lib/*-linux-gnu{,/systemd}`).join(':');

/** `setUp` has what the resolver needs here besides the example, and `server` is the address at which it listens. */
const RESOLVERS = [
  {
    name: 'dnsmasq',
    settings: examples.take(DNS, 'server=/muster/'),
    setUp: 'no-resolv\nstop-dns-rebind',
    command: `${debian}/usr/sbin/dnsmasq --no-daemon --conf-file=resolver.conf`,
  },
  {
    name: 'unbound',
    settings: examples.take(DNS, 'forward-zone:'),
    setUp:
      'server:\n username: ""\n chroot: ""\n directory: ""\n pidfile: ""\n use-syslog: no\n private-address: 10.0.0.0/8',
    command: `${debian}/usr/sbin/unbound -d -c resolver.conf`,
  },
  {
    name: 'BIND',
    settings: examples.take(DNS, 'validate-except'),
    command: `${debian}/usr/sbin/named -g -c resolver.conf`,
  },
  {
    name: 'systemd-resolved',
    settings: examples.take(DNS, '[Resolve]'),
    command: `sh -ec 'install -D -m 644 resolver.conf /run/systemd/resolved.conf.d/muster.conf; mkdir /run/systemd/resolve
      exec ${debian}/lib/systemd/systemd-resolved'`,
    server: '127.0.0.53',
  },
  {
    name: 'CoreDNS',
    settings: examples.take('docs/guide/kubernetes.md', 'forward .'),
    command: `${await installCoreDns()} -conf resolver.conf`,
  },
];

const terminal = new Terminal();
chownSync(terminal.cwd, NOBODY, NOBODY);

before(async () => {
  // The pair of interfaces leads nowhere. systemd-resolved asks no server unless one is up.
  const script = `ip link set lo up; mount -t tmpfs none /run
    ip link add eth0 up type veth peer name eth1; ip link set eth1 up; ip address add 10.96.0.50/24 dev eth0
    exec musterd --listen-dns=127.0.0.1:8600,10.96.0.50:8600`;
  const registry = terminal.start(`exec unshare --net --mount sh -ec '${script}'`);
  await registry.ready(async () => assert.match(registry.output, /To stop:/));
  terminal.addCommand('inside', `nsenter --target=${registry.process.pid} --net --mount --wd`);
});
after(() => terminal[Symbol.asyncDispose]());

function register(address: string): Promise<string> {
  return terminal.run(
    `inside musterd ctl service register orders --id a --url http://${address}:8080 --permanent`,
  );
}

for (const { name, settings, setUp = '', command, server = '127.0.0.1' } of RESOLVERS)
  test(`${name} resolves a service, and follows it to another address`, async (t) => {
    terminal.write({ 'resolver.conf': `${setUp}\n${settings}` });
    const resolver = terminal.start(`exec inside ${AS_NOBODY} env LD_LIBRARY_PATH=${libraries} ${command}`);
    t.after(() => resolver.stop('SIGKILL'));

    for (const address of ['10.0.1.5', '10.0.1.6']) {
      await register(address);
      const lookUp = `inside dig @${server} +short +tries=1 orders.muster`;
      await resolver.ready(async () => assert.equal(await terminal.run(lookUp), address));
    }
  });

test('no example is left out', () => examples.assertAllTaken());
