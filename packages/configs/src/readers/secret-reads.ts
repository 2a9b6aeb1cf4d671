/** Makes events of the reads of secrets, and of the attempts that are refused. */
import { setRecent, utf8 } from '@muster/base';
import { KvError, splitServiceName } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { Registry } from '@muster/registry';
import { EVENTS_PREFIX } from '@muster/services';
import { type LayerId, type LayerSelection, toConfigLayer, toLayerKey } from '../store/layer-id.ts';
import type { LayerVersion } from '../store/records.ts';
import type { ConfigTable } from '../store/table.ts';

/** The identity of a secret's reader. */
export type SecretReader = {
  /** The name of the person, or the user of the service. It is absent without logins. */
  readonly user: string | undefined;
  /** The service, as `NS/SERVICE`. */
  readonly service: string | undefined;
  /** A program's reads of one version are one event. Without logins every client counts as a program. */
  readonly isProgram: boolean;
};

export type ReadVersion = LayerId & Pick<LayerVersion, 'version' | 'at' | 'secret'>;

/** A person's reads of one version from one address are one event in each such period, and so are refusals. */
const PERIOD_MS = 60_000;
const CLIENTS_MAX = 10_000;
/** No role but that of an admin may write this key. */
const ADMIN_KEY = utf8(EVENTS_PREFIX);
const UNKNOWN: SecretReader = { user: undefined, service: undefined, isProgram: false };
const ANONYMOUS: SecretReader = { user: undefined, service: undefined, isProgram: true };

export class SecretReads {
  readonly #registry: Registry;
  readonly #table: ConfigTable;
  readonly #findName: (call: EtcdCallOptions) => Promise<string | undefined>;
  /** The clients that have logged in, by their tokens. */
  readonly #clients = new Map<string, SecretReader>();

  constructor(
    registry: Registry,
    table: ConfigTable,
    findName: (call: EtcdCallOptions) => Promise<string | undefined>,
  ) {
    this.#registry = registry;
    this.#table = table;
    this.#findName = findName;
  }

  /** Resolves like `reading` once it is recorded. `listShown` names the versions of secrets whose values the result shows. */
  async audit<T>(
    asked: LayerSelection,
    call: EtcdCallOptions,
    reading: Promise<T>,
    listShown: (result: T) => readonly ReadVersion[],
  ): Promise<T> {
    let result: T;
    try {
      result = await reading;
    } catch (error) {
      if (KvError.from(error).code === 'PERMISSION_DENIED') await this.#recordRefusal(asked, call);
      throw error;
    }

    const shown = listShown(result);
    if (shown.length > 0) await this.record(shown, (await this.identify(call)) ?? UNKNOWN, call);
    return result;
  }

  /** Resolves with `undefined` if the store cannot tell who makes the call. */
  async identify(call: EtcdCallOptions): Promise<SecretReader | undefined> {
    const { token = '' } = call;
    const client = this.#clients.get(token) ?? (await this.#findClient(call).catch(() => undefined));
    if (token && client?.user) setRecent(this.#clients, token, client, CLIENTS_MAX);
    return client;
  }

  /** Records that a client gets the values of these versions of secrets. It never rejects. */
  async record(
    versions: readonly ReadVersion[],
    client: SecretReader = UNKNOWN,
    call: EtcdCallOptions,
  ): Promise<void> {
    const action = client.isProgram ? 'first-read' : 'read';
    for (const version of versions)
      if (!this.#isOfDryRun(version)) await this.#note(action, version, client, call);
  }

  async #recordRefusal(asked: LayerSelection, call: EtcdCallOptions): Promise<void> {
    const secrets = this.#table.select(asked).filter(({ secret }) => secret);
    // The highest layer of each name stands for those beneath it.
    for (const version of new Map(secrets.map((secret) => [secret.name, secret])).values())
      await this.#note('refused', version, (await this.identify(call)) ?? UNKNOWN, call);
  }

  #note(
    action: 'first-read' | 'read' | 'refused',
    read: ReadVersion,
    client: SecretReader,
    { source }: EtcdCallOptions,
  ) {
    const { events, context } = this.#registry;
    const { user, service } = client;
    const address = source?.replace(/^::ffff:(?=.*\.)/, '');
    // A deleted secret's numbers may be given again, so a version is also known by its time.
    const occasion =
      action === 'first-read' ? read.at : `${address} ${Math.floor(context.clock.wallMs() / PERIOD_MS)}`;
    const id = `${action} ${toLayerKey(read)} ${read.version} ${user ?? service} ${occasion}`;
    const services = service === undefined ? undefined : [service];
    const event = {
      type: 'secret',
      action,
      config: read.name,
      layer: toConfigLayer(read),
      services,
      user,
      address,
    } as const;
    return events.note({ id, event });
  }

  /** A dry run's value is never a version, although it has the number of the next. */
  #isOfDryRun(version: ReadVersion): boolean {
    const isSame = (layer: LayerVersion) =>
      layer.at === version.at &&
      toLayerKey(layer) === toLayerKey(version) &&
      layer.version === version.version;
    return this.#table.records.dryRuns.values().some(({ layers }) => layers.some(isSame));
  }

  async #findClient(call: EtcdCallOptions): Promise<SecretReader | undefined> {
    const login = this.#registry.observers.findLogin({ token: call.token });
    const permissions = await login?.findPermissions();
    if (!login || !permissions || login.isRefused) return undefined;
    if (!login.user) return ANONYMOUS;

    // People with equal grants may share a user of the store.
    if (permissions.isPerson || permissions.mayWrite(ADMIN_KEY))
      return { user: (await this.#findName(call)) ?? login.user, service: undefined, isProgram: false };

    const { ns, name } = splitServiceName(login.user);
    return { user: login.user, service: `${ns}/${name}`, isProgram: true };
  }
}
