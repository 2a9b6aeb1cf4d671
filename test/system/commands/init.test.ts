/** What `musterd init` writes says nothing that a member would not understand. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { connect } from 'node:tls';
import { parse } from 'yaml';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { Child } from '../../support/child.ts';
import { skipWithout } from '../../support/debian.ts';
import { readEnvFile } from '../../support/env-file.ts';
import { startOf } from '../../support/member-config.ts';
import { freePorts } from '../../support/ports.ts';
import { MUSTERD } from '../../support/programs.ts';

function written(target: string): string {
  const cwd = temporaryDirectory('init');
  execFileSync(process.execPath, [MUSTERD, 'init', target], { cwd });
  return cwd;
}

type Service = {
  readonly environment: Readonly<Record<string, string>>;
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
};

/** Returns the members as `services`, and apart from them the services that make their certificate and their key. */
function parseCompose(text: string) {
  const { services: all, volumes } = parse(text, { merge: true });
  const { 'peer-tls': maker, 'secrets-key': keyMaker, ...services } = all;
  return {
    maker: maker as { readonly command: readonly string[]; readonly volumes: readonly string[] },
    keyMaker: keyMaker as { readonly command: readonly string[] },
    services: services as Record<string, Service>,
    volumes: volumes as Record<string, null>,
  };
}

it('writes a compose file whose peer port admits the certificate in its volume, and no other', async (t) => {
  const { maker, keyMaker, services } = parseCompose(
    readFileSync(join(written('compose'), 'compose.yaml'), 'utf8'),
  );
  assert.deepEqual(maker.volumes, ['peer-tls:/var/lib/muster']);
  const makeCertificate = (volume: string) => {
    const args = maker.command.map((word) => word.replace('/var/lib/muster', volume));
    execFileSync(process.execPath, [MUSTERD, 'container', ...args]);
    return { cert: readFileSync(join(volume, 'cert.pem')), key: readFileSync(join(volume, 'key.pem')) };
  };
  const volume = temporaryDirectory('volume');
  const own = makeCertificate(volume);
  assert.deepEqual(makeCertificate(volume), own, 'it is kept at the next start');
  for (const name of Object.keys(services)) assert.ok(new X509Certificate(own.cert).checkHost(name), name);

  const makeKey = () => {
    const args = keyMaker.command.map((word) => word.replace('/var/lib/muster', volume));
    execFileSync(process.execPath, [MUSTERD, 'container', ...args]);
    return readFileSync(join(volume, 'keys'), 'utf8');
  };
  assert.equal(makeKey(), makeKey());

  const ports = await freePorts(6);
  const members = Object.values(services).map(({ environment }, own) => {
    const localize = (text: string) =>
      text
        .replace(/\/etc\/muster\/(peer|secrets-key)/, volume)
        .replace('0.0.0.0', `m${own + 1}`)
        .replace(/m(\d):2379/g, (_, n) => `127.0.0.1:${ports[n - 1]}`)
        .replace(/m(\d):2380/g, (_, n) => `localhost:${ports[Number(n) + 2]}`);
    const env = Object.fromEntries(Object.entries(environment).map(([name, text]) => [name, localize(text)]));
    return new Child(process.execPath, [MUSTERD, 'container', '--data-dir', temporaryDirectory('data')], {
      env,
    });
  });
  t.after(() => Promise.all(members.map((member) => member.stop('SIGKILL'))));
  const [first] = members as [Child];
  await first.ready(async () => assert.match(first.output, /ready to serve client requests/), 60_000);
  assert.doesNotMatch(first.output, /rejected connection|anybody may|cannot read or write secrets/);
  const foreign = makeCertificate(temporaryDirectory('volume'));
  connect({ host: '127.0.0.1', port: ports[3] as number, ca: own.cert, servername: 'm1', ...foreign })
    .on('error', () => {})
    .resume();
  await first.ready(async () => assert.match(first.output, /"at":"peer port".*rejected connection/));
});

it('writes a compose file whose members know each other and keep their data', () => {
  const cwd = written('compose');
  const text = readFileSync(join(cwd, 'compose.yaml'), 'utf8');
  const { services, volumes } = parseCompose(text);
  assert.deepEqual(Object.keys(services), ['m1', 'm2', 'm3']);
  const dockerfile = readFileSync(join(cwd, 'Dockerfile'), 'utf8');
  const volume = /^VOLUME (.*)$/m.exec(dockerfile)?.[1];
  for (const [name, { environment, volumes: mounted }] of Object.entries(services)) {
    const config = startOf([], environment);
    assert.equal(config.name, name);
    assert.deepEqual([...config.initialCluster.keys()], Object.keys(services));
    assert.deepEqual(config.initialCluster.get(name), config.advertisePeerUrls);
    assert.deepEqual(config.autoCompaction, { mode: 'periodic', retentionMs: 8 * 3_600_000 });
    assert.equal(config.historyYieldsToQuota, true);
    assert.deepEqual(mounted, [
      `${name}:${volume}`,
      'peer-tls:/etc/muster/peer:ro',
      'secrets-key:/etc/muster/secrets-key:ro',
    ]);
    assert.ok(name in volumes);
    assert.deepEqual(config.pages.hosts, [...Object.keys(services), 'localhost', '127.0.0.1']);
  }
  // The example of a service of somebody's own.
  const more = parse(text.replace(/^ {2}# (?=orders:| )/gm, '  '), { merge: true }).services;
  const { MUSTER_ENDPOINTS: known } = (more.orders as Service).environment;
  assert.deepEqual(
    known?.split(','),
    Object.values(services).map(({ environment }) => environment.ETCD_ADVERTISE_CLIENT_URLS),
  );
  const ports = Object.values(services).flatMap((service) => service.ports);
  assert.equal(new Set(ports).size, 3);
  assert.doesNotMatch(dockerfile, /musterd@/, 'that name on npm is not ours');
  const major = /^FROM node:(\d+)-/m.exec(dockerfile)?.[1];
  assert.equal(major, process.versions.node.split('.')[0], 'the image has the Node that the tests ran with');
});

it('writes a unit that starts what npm installs', () => {
  const cwd = written('systemd');
  const unit = readFileSync(join(cwd, 'muster.service'), 'utf8');
  assert.match(
    unit,
    /^ExecStart=\/usr\/bin\/node \/opt\/muster\/node_modules\/musterd\/dist\/musterd\.js server$/m,
  );
  assert.equal(startOf([], readEnvFile(join(cwd, 'etcd.env'))).initialCluster.size, 3);
});

it('writes the alert rules', () => {
  const rules = readFileSync(join(written('alerts'), 'muster-alerts.yaml'), 'utf8');
  assert.match(rules, /alert: MusterServiceHasNoHealthyInstance/);
});

it('writes manifests, or the chart that they are made of, beside the image that they name', () => {
  assert.deepEqual(readdirSync(written('kubernetes')).sort(), ['Dockerfile', 'kubernetes.yaml']);
  const cwd = written('helm');
  assert.deepEqual(readdirSync(cwd).sort(), ['Dockerfile', 'muster']);
  const chart = parse(readFileSync(join(cwd, 'muster/Chart.yaml'), 'utf8')) as Record<string, string>;
  const { version } = JSON.parse(readFileSync(new URL('../../../package.json', import.meta.url), 'utf8'));
  assert.deepEqual([chart.name, chart.version, chart.appVersion], ['muster', version, version]);
  assert.ok(readdirSync(join(cwd, 'muster/templates')).includes('statefulset.yaml'));
});

it('says how to get the package where this one is not from npm', () => {
  for (const target of ['compose', 'systemd', 'kubernetes', 'helm']) {
    const cwd = temporaryDirectory('init');
    const said = execFileSync(process.execPath, [MUSTERD, 'init', target], { cwd, encoding: 'utf8' });
    assert.match(
      said,
      /^This musterd is not from npm: `npm run release`.* makes musterd-\d\S+\.tgz\.$/m,
      target,
    );
    assert.doesNotMatch(said, /musterd@/, 'npm would not find it');
  }
});

it('overwrites nothing, and says what it can write', () => {
  const cwd = written('compose');
  const again = (...args: string[]) =>
    spawnSync(process.execPath, [MUSTERD, 'init', ...args], { cwd, encoding: 'utf8' });
  const kubernetes = again('kubernetes');
  assert.equal(kubernetes.status, 1);
  assert.match(kubernetes.stderr, /^nothing was written: Dockerfile would be overwritten$/m);
  assert.deepEqual(readdirSync(cwd).sort(), ['Dockerfile', 'compose.yaml']);
  const nomad = again('nomad');
  assert.equal(nomad.status, 2);
  assert.match(nomad.stderr, /^unknown command "nomad" for "musterd init"\nRun 'musterd init --help'/);
});

it('writes a bootstrap file for xDS, and says what is wrong with an address', () => {
  const cwd = written('xds');
  const { xds_servers, node } = JSON.parse(readFileSync(join(cwd, 'xds-bootstrap.json'), 'utf8'));
  // Without a locality, @grpc/grpc-js-xds 1.14.1 fails every call.
  assert.deepEqual([xds_servers[0].server_uri, node.locality], ['127.0.0.1:8502', {}]);
  const said = (...args: string[]) => {
    const { status, stderr } = spawnSync(process.execPath, [MUSTERD, 'init', 'xds', ...args], {
      cwd,
      encoding: 'utf8',
    });
    return `${status} ${stderr}`;
  };
  assert.match(said('[::1]:8502'), /^1 nothing was written: xds-bootstrap.json would be overwritten/);
  assert.match(said('http://muster'), /^2 http:\/\/muster: expected a URL with a port/);
  assert.match(said('a:8502,b:8502'), /^2 expected one URL.*load balancer/);
});

it('writes a bootstrap file for Envoy, and says what is wrong with its arguments', () => {
  const cwd = written('envoy');
  const { node } = parse(readFileSync(join(cwd, 'envoy.yaml'), 'utf8'));
  assert.deepEqual(node.metadata, { listen: '127.0.0.1:10000', namespace: 'default' });
  const run = (...args: string[]) => {
    const options = { cwd, encoding: 'utf8', env: { ...process.env, MUSTER_CACERT: '' } } as const;
    const { status, stderr } = spawnSync(process.execPath, [MUSTERD, 'init', 'envoy', ...args], options);
    return `${status} ${stderr}`;
  };
  assert.match(run('--listen', '[::]:80', '[::1]:8502'), /^1 nothing was written: envoy.yaml would be/);
  assert.match(run('--listen=localhost:80'), /^2 --listen localhost:80: expected an IP address and a port/);
  assert.match(run('http://muster'), /^2 http:\/\/muster: expected a URL with a port: musterd init envoy/);
  assert.match(run('a:8502,b:8502'), /^2 expected one URL.*load balancer/);
  assert.match(run('https://muster:8502'), /^2 with https.*set MUSTER_CACERT/);
});

it("writes a service's unit, which drains at a stop and hands its command on as it was given", () => {
  const cwd = temporaryDirectory('init');
  const env = { ...process.env, MUSTER_ENDPOINTS: 'https://10.0.0.11:2379', MUSTER_PASSWORD: 'of-the-admin' };
  const line =
    'init service orders --per-version --tag a --tag b --stop-grace-period 5m --config a=a.json -- serve $PORT';
  const init = () =>
    spawnSync(process.execPath, [MUSTERD, ...line.split(' '), '100 %', ';'], { cwd, env, encoding: 'utf8' });
  assert.equal(init().stderr, '');
  assert.match(init().stderr, /would be overwritten/);

  const unit = readFileSync(join(cwd, 'orders@.service'), 'utf8');
  const command =
    'run orders --version=%i --config=a=a.json --tag=a --tag=b --stop-grace-period=5m -- serve $$PORT "100 %%" ";"';
  const settings = ['KillMode=mixed', 'Type=notify', 'TimeoutStopSec=360', 'WorkingDirectory=/opt/orders/%i'];
  const folders = ['RuntimeDirectory=musterd-%N', 'CacheDirectory=musterd-%p'];
  for (const expected of [`ExecStart=/usr/bin/env musterd ${command}`, ...settings, ...folders])
    assert.ok(unit.split('\n').includes(expected), `expected ${expected} in:\n${unit}`);
  assert.doesNotMatch(unit, /of-the-admin/);
});

it("writes a worker's unit, and a job's with its timer, which systemd accepts", {
  skip: skipWithout('systemd'),
}, () => {
  const cwd = temporaryDirectory('init');
  const env = { ...process.env, MUSTER_ENDPOINTS: 'http://10.0.0.11:2379' };
  const init = (line: string) =>
    spawnSync(process.execPath, [MUSTERD, 'init', 'service', ...line.split(' ')], {
      cwd,
      env,
      encoding: 'utf8',
    });
  const read = (name: string) => readFileSync(join(cwd, name), 'utf8');

  assert.equal(init('mailer --worker --start-period 5m --directory /srv/mail -- work').stderr, '');
  assert.match(read('mailer.service'), /^ExecStart=.* run mailer --worker=true --start-period=5m -- work$/m);
  assert.match(read('mailer.service'), /^WorkingDirectory=\/srv\/mail$.*^TimeoutStartSec=330$/ms);

  assert.match(init('billing --job --schedule monthly -- bill').stdout, /enable --now billing\.timer$/m);
  assert.match(read('billing.timer'), /^OnCalendar=monthly$/m);
  assert.match(read('billing.service'), /^Type=oneshot$/m);
  assert.doesNotMatch(read('billing.service'), /^(Restart|TimeoutStartSec|SuccessExitStatus|WantedBy)=/m);

  const verify = spawnSync('systemd-analyze', ['verify', ...readdirSync(cwd)], { cwd, encoding: 'utf8' });
  assert.deepEqual([verify.status, verify.stderr.match(/.*(mailer|billing).*/)], [0, null]);
  assert.match(init('twice --worker --per-version -- work').stderr, /side by side/);
});
