/** `musterd sync`: imports instances from Kubernetes or from another cluster. docs/reference/sync.md has its rules. */
import { printable, sleep } from '@muster/base';
import { createFieldFlags, readFieldFlags } from '@muster/cli/command-line';
import {
  checkValues,
  DEFAULT_NAMESPACE,
  type Field,
  type Fields,
  INSTANCE_FIELDS,
  isOriginName,
  NAME_FIELDS,
  servicesPrefix,
  toOriginKey,
} from '@muster/contract';
import { type Client, connect, MusterError, rawCodec } from '@muster/sdk';
import { getSyncStatus, send } from '@muster/sdk/admin';
import { createTlsReader, nodeClock, readAuth } from '@muster/sdk/subscription';
import { describeRefusal, formatClientName, openRegistry, REGISTRY_FLAGS } from './client/registry-client.ts';
import type { Command } from './process/command.ts';
import { Failure } from './process/failure.ts';
import { onStop } from './process/stop-signals.ts';
import { createClusterSource } from './sync/cluster.ts';
import { Copies, joinWrites, TXN } from './sync/copies.ts';
import { importWhileLeading } from './sync/importer.ts';
import { createKubernetesSource } from './sync/kubernetes/index.ts';
import { LoginError } from './sync/kubernetes/kubeconfig.ts';
import type { Source } from './sync/source.ts';

/** After a crash of the elected importer, its work rests for this long. */
const TTL = '5s';
const RETRY_MS = 1000;

/** `values` has those of the fields that were given, and `name` is also the argument of `remove`. */
type Invocation = {
  readonly muster: Client;
  readonly ns: string;
  readonly values: Readonly<Record<string, unknown>>;
};

type Subcommand = {
  readonly usage?: string;
  readonly summary: string;
  readonly fields: Fields;
  readonly required?: readonly string[];
  run(invocation: Invocation): Promise<void>;
};

const describeText = (help: string): Field => ({ type: 'text', expected: 'a text', accepts: Boolean, help });

const NAME: Field = {
  type: 'text',
  expected: 'up to 63 lowercase letters, digits and inner hyphens, such as eu, and not local',
  accepts: isOriginName,
  help: 'The name of the origin, with which its instances are marked.',
};

/** Each is a flag such as --from-user, and a variable such as MUSTER_FROM_USER. */
const LOGIN_FIELDS = {
  'from-user': describeText('The user in that cluster. Its password is in MUSTER_FROM_PASSWORD.'),
  'from-password-file': describeText('The password is in this file instead.'),
  'from-token-file': describeText('The file of a token for that cluster.'),
  'from-cacert': describeText("The file of the authority that signed that cluster's certificate."),
  'from-cert': describeText('The file of a certificate for that cluster.'),
  'from-key': describeText("The file of that certificate's key."),
};

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  kubernetes: {
    summary: 'Imports the pods of the Services that have the annotation muster/sync: "true"',
    fields: {
      kubeconfig: describeText(
        "The default is KUBECONFIG, ~/.kube/config, or else the pod's service account.",
      ),
      context: describeText('The context in the kubeconfig. The default is its current one.'),
      all: { ...INSTANCE_FIELDS.permanent, help: 'Also imports the Services without that annotation.' },
      namespaces: {
        type: 'words',
        flag: 'kube-namespace',
        expected: 'names of namespaces in Kubernetes, such as shop',
        accepts: (names) => (names as string[]).every((name) => /^[a-z\d][a-z\d-]{0,62}$/.test(name)),
        help: 'Reads only this namespace of Kubernetes. Repeat the flag for more.',
      },
      name: { ...NAME, help: `${NAME.help} The default is kubernetes.` },
    },
    run: (invocation) =>
      runImporter(
        invocation,
        String(invocation.values.name ?? 'kubernetes'),
        createKubernetesSource(invocation.values),
      ),
  },
  cluster: {
    usage: '--from URL --name NAME',
    summary: "Imports another Muster's own instances, which callers here use as a fallback",
    fields: {
      from: describeText("The URLs of that cluster's members or gateways, with commas between them."),
      name: NAME,
      service: {
        ...NAME_FIELDS.name,
        type: 'words',
        accepts: (names) => (names as string[]).every(NAME_FIELDS.name.accepts),
        help: 'Imports only this service. Repeat the flag for more.',
      },
      via: {
        ...INSTANCE_FIELDS.url,
        accepts: (url) => INSTANCE_FIELDS.url.accepts(String(url).replaceAll('{service}', 'service')),
        help: "Callers reach all instances at this URL, such as an edge proxy's. {service} stands for their service.",
      },
      ...LOGIN_FIELDS,
    },
    required: ['from', 'name'],
    run: (invocation) => runImporter(invocation, invocation.values.name as string, openCluster(invocation)),
  },
  status: {
    summary: 'Prints the state of each origin. The exit status is 1 unless all are in sync',
    fields: {},
    run: printStatus,
  },
  remove: {
    usage: 'NAME',
    summary: 'Removes the instances of an origin that is no longer in sync',
    fields: {},
    run: remove,
  },
};

const say = (text: string) => void process.stderr.write(`musterd: ${printable(text)}\n`);

export const SYNC = {
  examples: ['musterd sync kubernetes', 'musterd sync cluster --from https://eu.example:2379 --name eu'],
  children: Object.entries(SUBCOMMANDS).map(([word, subcommand]): Command => {
    const fields = { ...subcommand.fields, namespace: NAME_FIELDS.namespace };
    return {
      ...subcommand,
      name: word,
      arity: word === 'remove' ? [1, 1] : [0, 0],
      flags: { ...createFieldFlags(fields, { hasVariables: false }), ...REGISTRY_FLAGS },
      run({ args: [name], flags }) {
        const values: Invocation['values'] = { name, ...readFieldFlags(fields, flags) };
        if (subcommand.required?.some((field) => !values[field]))
          throw new Failure(`expected musterd sync ${word} ${subcommand.usage}`, 2);
        return runSubcommand(subcommand, flags, values);
      },
    };
  }),
};

async function runSubcommand(
  subcommand: Subcommand,
  flags: object,
  values: Invocation['values'],
): Promise<void> {
  checkValues({ name: NAME }, values);
  const ns = (values.namespace as string) || process.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE;
  const { muster } = await openRegistry(flags, { namespace: ns, clientName: formatClientName('sync') });
  try {
    await subcommand.run({ muster, ns, values });
  } catch (error) {
    if (error instanceof LoginError) throw new Failure(error.message);
    throw error instanceof MusterError ? new Failure(await explain(error)) : error;
  } finally {
    await muster.close();
  }
}

async function explain(error: MusterError): Promise<string> {
  if (error.code !== 'PERMISSION_DENIED') return (await describeRefusal(error, '', 'read')) ?? error.message;
  return 'the local registry denies the permission: the status needs the role viewer, and the rest operator or a service with `sync: true` in the access file';
}

/** The login for the local registry must never go to the other cluster, so that has variables of its own. */
function openCluster({ muster, ns, values }: Invocation): Source {
  const env: Record<string, string | undefined> = {};
  for (const flag of [...Object.keys(LOGIN_FIELDS), 'from-password', 'from-token']) {
    const variable = `MUSTER_${flag.toUpperCase().replaceAll('-', '_')}`;
    env[variable.replace('FROM_', '')] = (values[flag] as string | undefined) ?? process.env[variable];
  }
  const {
    from: endpoints,
    service: services,
    via,
  } = values as { from: string; service?: string[]; via?: string };
  const options = {
    endpoints,
    namespace: ns,
    clientName: formatClientName('sync'),
    logger: { info() {}, warn() {} },
  };
  try {
    const [auth, readTls] = [readAuth(env), createTlsReader(env)];
    const open = () => connect({ ...options, tls: readTls(), ...(auth && { auth }) });
    // A mistake must show now, and not when this copy is elected.
    void open().close();
    return createClusterSource({ muster, connect: open, ns, services, via });
  } catch (error) {
    throw new Failure(
      (error as Error).message.replaceAll('MUSTER_', 'MUSTER_FROM_').replace(/^endpoints/, '--from'),
      2,
    );
  }
}

/** Stands for election until the process is told to stop. */
async function runImporter({ muster, ns }: Invocation, name: string, source: Source): Promise<void> {
  const stopped = new AbortController();
  const { signal } = stopped;
  onStop(
    () => stopped.abort(),
    () => process.exit(0),
  );
  say(`this copy imports ${name} as soon as no other does`);
  for (let said = ''; !signal.aborted; await sleep(nodeClock, RETRY_MS, signal)) {
    try {
      await muster.leader(toOriginKey(ns, name), { ttl: TTL, signal }, (lock) =>
        importWhileLeading({ muster, ns, name, source, say }, lock),
      );
    } catch (error) {
      if (!(error instanceof MusterError) || error.code === 'CONFLICT') throw error;
      // The importer may start before the access file that permits it has been applied.
      const text = await explain(error);
      if (text !== said) say(`${name} cannot be imported until this is mended: ${(said = text)}`);
      if (error.status === 401) await sleep(nodeClock, 4 * RETRY_MS, signal);
    }
  }
}

async function printStatus({ muster, ns }: Invocation): Promise<void> {
  const { origins } = (await send(muster, getSyncStatus())).body;
  for (const { name, state, since, reason } of origins)
    console.log(printable(`${name}: ${state} since ${since}${reason ? `: ${reason}` : ''}`));
  if (origins.length === 0) say(`nothing is imported into the namespace ${ns}`);
  if (origins.some(({ state }) => state !== 'synced')) process.exitCode = 1;
}

async function remove({ muster, ns, values }: Invocation): Promise<void> {
  const name = values.name as string;
  const key = toOriginKey(ns, name);
  const running = await muster.kv.get(`${key}.running`);
  if (running?.value.includes('"state":"synced"'))
    throw new Failure(
      `${name} is in sync, so its instances would come back at once: stop its importers first`,
    );
  const copies = new Copies({ ns, name });
  for await (const entry of muster.kv.list(servicesPrefix(ns), { codec: rawCodec }))
    copies.update(entry.key, entry);
  const writes = [...copies.own].flatMap((one) => copies.planDelete(one) ?? []);
  if (writes.length === 0 && !(await muster.kv.get(key)))
    throw new Failure(`the namespace ${ns} has no origin ${name}: \`musterd sync status\` lists them`);
  if (!running) writes.push({ if: [], then: [{ delete: { key } }] });
  while (writes.length > 0)
    if (!(await muster.kv.txn(joinWrites(writes.splice(0, TXN.writes)))).succeeded)
      throw new Failure(`instances of ${name} have changed meanwhile, so some are left: repeat the command`);
  console.log(`Removed the instances of ${name}: ${copies.own.size}`);
}
