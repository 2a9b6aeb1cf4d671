/** What `musterd init` writes says nothing that a member would not understand. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { parse } from 'yaml';
import { temporaryDirectory } from '../../support/at-exit.ts';
import { readEnvFile } from '../../support/env-file.ts';
import { startOf } from '../../support/member-config.ts';

const MAIN = fileURLToPath(new URL('../../../apps/musterd/src/main.ts', import.meta.url));

function written(target: string): string {
  const cwd = temporaryDirectory('init');
  execFileSync(process.execPath, [MAIN, 'init', target], { cwd });
  return cwd;
}

type Service = {
  readonly environment: Readonly<Record<string, string>>;
  readonly ports: readonly string[];
  readonly volumes: readonly string[];
};

it('writes a compose file whose members know each other and keep their data', () => {
  const cwd = written('compose');
  const text = readFileSync(join(cwd, 'compose.yaml'), 'utf8');
  const { services, volumes } = parse(text, { merge: true }) as {
    services: Record<string, Service>;
    volumes: Record<string, null>;
  };
  assert.deepEqual(Object.keys(services), ['m1', 'm2', 'm3']);
  const dockerfile = readFileSync(join(cwd, 'Dockerfile'), 'utf8');
  const volume = /^VOLUME (.*)$/m.exec(dockerfile)?.[1];
  for (const [name, { environment, volumes: mounted }] of Object.entries(services)) {
    const config = startOf([], environment);
    assert.equal(config.name, name);
    assert.deepEqual([...config.initialCluster.keys()], Object.keys(services));
    assert.deepEqual(config.initialCluster.get(name), config.advertisePeerUrls);
    assert.deepEqual(config.autoCompaction, { mode: 'periodic', retentionMs: 8 * 3_600_000 });
    assert.deepEqual(mounted, [`${name}:${volume}`]);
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
  const { version } = JSON.parse(
    readFileSync(new URL('../../../apps/musterd/package.json', import.meta.url), 'utf8'),
  );
  assert.deepEqual([chart.name, chart.version, chart.appVersion], ['muster', version, version]);
  assert.ok(readdirSync(join(cwd, 'muster/templates')).includes('statefulset.yaml'));
});

it('says how to get the package where this one is not from npm', () => {
  for (const target of ['compose', 'systemd', 'kubernetes', 'helm']) {
    const cwd = temporaryDirectory('init');
    const said = execFileSync(process.execPath, [MAIN, 'init', target], { cwd, encoding: 'utf8' });
    assert.match(
      said,
      /^This musterd is not from npm: `npm run release`.* makes musterd-[\d.]+\.tgz\.$/m,
      target,
    );
    assert.doesNotMatch(said, /musterd@/, 'npm would not find it');
  }
});

it('overwrites nothing, and says what it can write', () => {
  const cwd = written('compose');
  const again = (...args: string[]) =>
    spawnSync(process.execPath, [MAIN, 'init', ...args], { cwd, encoding: 'utf8' });
  const kubernetes = again('kubernetes');
  assert.equal(kubernetes.status, 1);
  assert.match(kubernetes.stderr, /^nothing was written: Dockerfile would be overwritten$/m);
  assert.deepEqual(readdirSync(cwd).sort(), ['Dockerfile', 'compose.yaml']);
  const nomad = again('nomad');
  assert.equal(nomad.status, 2);
  assert.match(
    nomad.stderr,
    /^expected one of compose, systemd, kubernetes, helm, alerts, xds: musterd init compose$/m,
  );
});

it('writes a bootstrap file for xDS, and says what is wrong with an address', () => {
  const cwd = written('xds');
  const { xds_servers, node } = JSON.parse(readFileSync(join(cwd, 'xds-bootstrap.json'), 'utf8'));
  // Without a locality, @grpc/grpc-js-xds 1.14.1 fails every call.
  assert.deepEqual([xds_servers[0].server_uri, node.locality], ['127.0.0.1:8502', {}]);
  const said = (...args: string[]) => {
    const { status, stderr } = spawnSync(process.execPath, [MAIN, 'init', 'xds', ...args], {
      cwd,
      encoding: 'utf8',
    });
    return `${status} ${stderr}`;
  };
  assert.match(said('[::1]:8502'), /^1 nothing was written: xds-bootstrap.json would be overwritten/);
  assert.match(said('http://muster'), /^2 http:\/\/muster: expected a URL with a port/);
  assert.match(said('a:8502,b:8502'), /^2 expected one URL.*load balancer/);
});
