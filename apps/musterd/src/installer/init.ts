/** `musterd init`: writes deployment files into the current folder. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CommandFailure } from '@muster/cli/command-line';
import { MUSTER_VERSION } from '@muster/server/version';
import { readJson } from '../client/project.ts';
import type { CliCommand } from '../process/command.ts';
import { INIT_CLUSTER } from './cluster/commands.ts';
import { readExampleEnvironment, readUnit, TARBALL } from './cluster/templates.ts';
import { INIT_ENVOY } from './envoy-bootstrap.ts';
import { INIT_SERVICE, INIT_UP } from './units.ts';
import { INIT_XDS } from './xds-bootstrap.ts';

const OWN = new URL('../../deploy/', import.meta.url);

/** The argument of `npm install` for this version, and the instructions if that is a local tarball. */
const PACKAGE = isFromNpm() ? `musterd@${MUSTER_VERSION}` : `./${TARBALL}`;
const HOW_TO_MAKE = isFromNpm()
  ? ''
  : `This musterd is not from npm: \`npm run release\`, in a clone of Muster's repository, makes ${TARBALL}.\n`;
const HOW_TO_COPY =
  HOW_TO_MAKE && `${HOW_TO_MAKE}Copy it beside the Dockerfile, which takes it from there.\n`;

type Target = {
  readonly name: string;
  readonly summary: string;
  /** The text of each file, or where it comes from. */
  readonly files: () => Readonly<Record<string, URL | string>>;
  readonly next: string;
};

const TARGETS: readonly Target[] = [
  {
    name: 'compose',
    summary: 'Writes a Dockerfile and a compose.yaml with three members',
    files: () => ({ Dockerfile: new URL('Dockerfile', OWN), 'compose.yaml': new URL('compose.yaml', OWN) }),
    next: `${HOW_TO_COPY}Then: docker compose up --detach --build --wait
compose.yaml has an example of a service of yours, which finds the members by MUSTER_ENDPOINTS.`,
  },
  {
    name: 'systemd',
    summary: 'Writes the unit and the etcd.env of a member, for certificates of your own',
    files: () => ({ 'muster.service': readUnit(), 'etcd.env': readExampleEnvironment() }),
    next: `${HOW_TO_MAKE}These are for certificates of your own, or an etcd.env that you have. Otherwise \`musterd init cluster\` does it all.
Then, on each of three hosts:
  put its name and address into etcd.env, and its certificates where that file says
  (peers need an authority of their own: docs/reference/cluster.md in Muster's repository says what they must contain)
  sudo npm install --prefix /opt/muster ${PACKAGE}
  sudo useradd --system --home-dir /var/lib/muster --shell /usr/sbin/nologin muster
  sudo cp etcd.env /etc/ && sudo cp muster.service /etc/systemd/system/
  sudo systemctl enable --now muster
Programs find them by MUSTER_ENDPOINTS=https://10.0.0.11:2379,... and their certificates by MUSTER_CACERT, MUSTER_CERT and
MUSTER_KEY: docs/operating/programs.md has an example.`,
  },
  {
    name: 'kubernetes',
    summary: 'Writes a Dockerfile and manifests for Kubernetes',
    files: () => ({
      Dockerfile: new URL('Dockerfile', OWN),
      'kubernetes.yaml': new URL('kubernetes.yaml', OWN),
    }),
    next: `${HOW_TO_COPY}Then: build the image, push it where your cluster finds it, name it in kubernetes.yaml, kubectl create namespace muster,
make the secrets that the head of that file describes (without cert-manager as in docs/reference/cluster.md of
Muster's repository), and: kubectl apply -f kubernetes.yaml`,
  },
  {
    name: 'helm',
    summary: 'Writes a Dockerfile and a chart for Helm',
    files: () => ({
      Dockerfile: new URL('Dockerfile', OWN),
      ...listFilesBelow(new URL('chart/', OWN), 'muster'),
    }),
    next: `${HOW_TO_COPY}Then: build the image, push it where your cluster finds it, and:
helm install my ./muster --set image.registry=YOUR.REGISTRY   (muster/values.yaml has all values)`,
  },
  {
    name: 'alerts',
    summary: 'Writes alerting rules for Prometheus',
    files: () => ({ 'muster-alerts.yaml': new URL('alerts.yaml', OWN) }),
    next: "Then: list it under rule_files in Prometheus' configuration, and scrape /metrics of every member.",
  },
];

export const INIT = {
  examples: ['musterd init cluster --hosts 10.0.0.11,10.0.0.12,10.0.0.13', 'musterd init compose'],
  children: [
    INIT_CLUSTER,
    INIT_SERVICE,
    INIT_UP,
    ...TARGETS.map((target): CliCommand => ({ ...target, arity: [0, 0], run: () => writeTarget(target) })),
    INIT_XDS,
    INIT_ENVOY,
  ],
};

function writeTarget(target: Target): void {
  const files = target.files();
  const names = Object.keys(files);
  const there = names.filter((name) => existsSync(name));
  if (there.length > 0)
    throw new CommandFailure(`nothing was written: ${there.join(' and ')} would be overwritten`);
  for (const [name, from] of Object.entries(files)) {
    mkdirSync(dirname(name), { recursive: true });
    writeFileSync(name, typeof from === 'string' ? from : rewriteForNpm(readFileSync(from, 'utf8')));
  }
  process.stdout.write(`Written: ${names.join(', ')}.\n${target.next}\n`);
}

function listFilesBelow(from: URL, into: string): Record<string, URL> {
  const entries = readdirSync(fileURLToPath(from), { recursive: true, withFileTypes: true });
  const paths = entries
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name).slice(fileURLToPath(from).length));
  return Object.fromEntries(paths.map((path) => [join(into, path), new URL(path, from)]));
}

function rewriteForNpm(text: string): string {
  // The name in a package registry is known to be ours only if this program came from there.
  const fallback = isFromNpm() ? ` 2>/dev/null || echo musterd@${MUSTER_VERSION}` : '';
  return text.replace('ls /context/musterd-*.tgz', (command) => command + fallback);
}

type Lock = { readonly packages?: Readonly<Record<string, { readonly resolved?: string }>> };

/** Whether this program came from a package registry, rather than from a tarball or a clone of the repository. */
function isFromNpm(): boolean {
  const [, modules, name] =
    /^(.*[\\/]node_modules)[\\/]([^\\/]+)[\\/]dist[\\/]/.exec(fileURLToPath(import.meta.url)) ?? [];
  if (modules === undefined) return false;
  const lock = readJson<Lock>(join(modules, '.package-lock.json'));
  // pnpm has the origin in the name of the folder.
  return !/\bfile[:+]/.test(lock?.packages?.[`node_modules/${name}`]?.resolved ?? modules);
}
