/** `musterd sync`: imports instances from Kubernetes or from another cluster. docs/reference/sync.md has its rules. */
import { printable, sleep } from '@muster/base';
import { CommandFailure, createFieldFlags, readFieldFlags } from '@muster/cli/command-line';
import { DEFAULT_NAMESPACE, isOriginName, ORIGIN_SOURCES, type Origin } from '@muster/contract';
import { type Lock, MusterError, rawCodec } from '@muster/sdk';
import { getSyncStatus, send } from '@muster/sdk/admin';
import { nodeClock } from '@muster/sdk/subscription';
import { checkValues, type InstanceField, NAME_FIELDS, servicesPrefix, toOriginKey } from '@muster/services';
import { openRegistry } from '../client/open-registry.ts';
import { describeRefusal, formatClientName, REGISTRY_FLAGS } from '../client/registry-client.ts';
import type { CliCommand } from '../process/command.ts';
import { onStop } from '../process/stop-signals.ts';
import { Copies, joinWrites, TXN } from './copies.ts';
import { importWhileLeading } from './importer.ts';
import { CLUSTER } from './sources/cluster.ts';
import { KUBERNETES } from './sources/kubernetes/index.ts';
import type { ImportSource, SourceCommand, SourceInvocation } from './sources/source.ts';

/** After a crash of the elected importer, its work rests for this long. */
const TTL = '5s';
const RETRY_MS = 1000;

type Subcommand = Omit<SourceCommand, 'open'> & { run(invocation: SourceInvocation): Promise<void> };

const NAME: InstanceField = {
  type: 'text',
  expected: 'up to 63 lowercase letters, digits and inner hyphens, such as eu, and not local',
  accepts: isOriginName,
  help: 'The name of the origin, with which its instances are marked.',
};

/** Each `source` of `Origin` in the OpenAPI document has a row here, which makes it a command. CONTRIBUTING.md shows how to add a row. */
export const SOURCES: Record<Origin['source'], SourceCommand> = { kubernetes: KUBERNETES, cluster: CLUSTER };

function toSubcommand(kind: Origin['source'], { open, ...source }: SourceCommand): Subcommand {
  const name = source.required?.includes('name')
    ? NAME
    : { ...NAME, help: `${NAME.help} The default is ${kind}.` };
  return {
    ...source,
    fields: { name, ...source.fields },
    run: (invocation) => runImporter(invocation, kind, open(invocation)),
  };
}

const SUBCOMMANDS: Readonly<Record<string, Subcommand>> = {
  ...Object.fromEntries(ORIGIN_SOURCES.map((kind) => [kind, toSubcommand(kind, SOURCES[kind])])),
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
  examples: [
    'musterd sync kubernetes --kube-namespace shop',
    'musterd sync cluster --from https://eu.example:2379 --name eu',
  ],
  children: Object.entries(SUBCOMMANDS).map(([word, subcommand]): CliCommand => {
    const fields = { ...subcommand.fields, namespace: NAME_FIELDS.namespace };
    return {
      ...subcommand,
      name: word,
      arity: word === 'remove' ? [1, 1] : [0, 0],
      flags: { ...createFieldFlags(fields, { hasVariables: false }), ...REGISTRY_FLAGS },
      run({ args: [name], flags }) {
        const values: SourceInvocation['values'] = { name, ...readFieldFlags(fields, flags) };
        if (subcommand.required?.some((field) => !values[field]))
          throw new CommandFailure(`expected musterd sync ${word} ${subcommand.usage}`, 2);
        return runSubcommand(subcommand, flags, values);
      },
    };
  }),
};

async function runSubcommand(
  subcommand: Subcommand,
  flags: object,
  values: SourceInvocation['values'],
): Promise<void> {
  checkValues({ name: NAME }, values);
  const ns = (values.namespace as string) || process.env.MUSTER_NAMESPACE || DEFAULT_NAMESPACE;
  const { muster } = await openRegistry(flags, { namespace: ns, clientName: formatClientName('sync') });
  try {
    await subcommand.run({ muster, ns, values });
  } catch (error) {
    throw error instanceof MusterError ? new CommandFailure(await explain(error)) : error;
  } finally {
    await muster.close();
  }
}

async function explain(error: MusterError): Promise<string> {
  if (error.code !== 'PERMISSION_DENIED') return (await describeRefusal(error, '', 'read')) ?? error.message;
  return 'the local registry denies the permission: the status needs the role viewer, and the rest operator or a service with `sync` in the access file';
}

/** Stands for election until the process is told to stop. */
async function runImporter(
  { muster, ns, values }: SourceInvocation,
  kind: Origin['source'],
  source: ImportSource,
): Promise<void> {
  const name = String(values.name ?? kind);
  const stopped = new AbortController();
  const { signal } = stopped;
  onStop(
    () => stopped.abort(),
    () => process.exit(0),
  );
  say(`this copy imports ${name} as soon as no other does`);
  for (let said = ''; !signal.aborted; await sleep(nodeClock, RETRY_MS, signal)) {
    try {
      const run = (lock?: Lock) => importWhileLeading({ muster, ns, name, kind, source, say, signal }, lock);
      await muster
        .lock(toOriginKey(ns, name), { ttl: TTL, signal }, run)
        .catch((error) => (error.code === 'NO_SPACE' ? run() : Promise.reject(error)));
    } catch (error) {
      if (signal.aborted) return;
      if (!(error instanceof MusterError) || error.code === 'CONFLICT') throw error;
      if (error.code === 'LOCK_LOST') continue;
      // The importer may start before the access file that permits it has been applied.
      const text = await explain(error);
      if (text !== said) say(`${name} cannot be imported until this is mended: ${text}`);
      said = text;
      if (error.status === 401) await sleep(nodeClock, 4 * RETRY_MS, signal);
    }
  }
}

async function printStatus({ muster, ns }: SourceInvocation): Promise<void> {
  const { origins } = (await send(muster, getSyncStatus())).body;
  for (const { name, state, since, reason } of origins)
    console.log(printable(`${name}: ${state} since ${since}${reason ? `: ${reason}` : ''}`));
  if (origins.length === 0) say(`nothing is imported into the namespace ${ns}`);
  if (origins.some(({ state }) => state !== 'synced')) process.exitCode = 1;
}

async function remove({ muster, ns, values }: SourceInvocation): Promise<void> {
  const name = values.name as string;
  const key = toOriginKey(ns, name);
  const running = await muster.kv.get(`${key}.running`);
  if (running?.value.includes('"state":"synced"'))
    throw new CommandFailure(
      `${name} is in sync, so its instances would come back at once: stop its importers first`,
    );
  const copies = new Copies({ ns, name });
  for await (const entry of muster.kv.list(servicesPrefix(ns), { codec: rawCodec }))
    copies.update(entry.key, entry);
  const writes = [...copies.own].flatMap((ownKey) => copies.planDelete(ownKey) ?? []);
  if (writes.length === 0 && !(await muster.kv.get(key)))
    throw new CommandFailure(`the namespace ${ns} has no origin ${name}: \`musterd sync status\` lists them`);
  if (!running) writes.push({ if: [], then: [{ delete: { key } }] });
  while (writes.length > 0)
    if (!(await muster.kv.txn(joinWrites(writes.splice(0, TXN.writes)))).succeeded)
      throw new CommandFailure(
        `instances of ${name} have changed meanwhile, so some are left: repeat the command`,
      );
  console.log(`Removed the instances of ${name}: ${copies.own.size}`);
}
