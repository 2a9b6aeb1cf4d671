/** Encrypts and decrypts secrets with a key that all servers have. packages/configs/DESIGN.md explains the design. */
import { utf8, utf8Text } from '@muster/base';
import { CONFIG_STORE_PREFIX, ifModRevision, isRefusal, KvError } from '@muster/contract';
import { findKeyId, Keyring } from '@muster/store-access/keyring';
import type { ServerSession } from '../election/session.ts';
import type { PeerQueries, PeerQuery } from '../store/peer-queries.ts';

/** What a server's key file holds now. `problem` says why it gives no keys. */
export type KeyFileContent = { readonly keyring: Keyring; readonly problem?: string | undefined };

export type KeyFile = {
  /** The server's name for people, such as `member m1`. */
  readonly server: string;
  read(): KeyFileContent;
  /** Writes a first key, if the file is absent and is up to this server alone. */
  readonly create?: (() => Promise<void>) | undefined;
};

/** The keys of one server. */
export type ServerKeys = {
  readonly server: string;
  /** The ids of its keys, the oldest first. They are absent if it has not told them. */
  readonly keys?: readonly string[] | undefined;
  /** Why it has no keys, or has not told them. */
  readonly problem?: string | undefined;
  /** It answers other questions, so it runs a release that knows no keys. */
  readonly isOutdated?: boolean;
};

/** `revision` is that of the record which names the key, or 0 while the store has none. */
export type KeyInUse = { readonly id: string | undefined; readonly revision: number };

/** Encrypts a value with the key in use, and binds it to its context. */
export type Encrypt = (clear: Uint8Array, context: string) => Uint8Array;

type Query<Report> = Pick<PeerQuery<true, Report>, 'ask'>;

/** The value of this key is the id of the key in use. */
const RECORD_KEY = utf8(`${CONFIG_STORE_PREFIX}secrets-key`);
/** A busy server may miss a question. */
const ASKED_AGAIN_MAX = 2;
const SAME_FILE =
  'give all servers the same --secrets-key-file, from `openssl rand -hex 32` or `musterd cluster rotate-secrets-key`';
const RIGHT_FILE = 'give it the --secrets-key-file of the other servers, or your copy of that file';

const PROCESS_KEYS = new Keyring().withNewKey();
/** For servers whose store ends with their process, as in a simulator. */
const PROCESS_KEY_FILE: KeyFile = { server: 'this server', read: () => ({ keyring: PROCESS_KEYS }) };

export class SecretKeys {
  readonly #session: ServerSession;
  readonly #file: KeyFile;
  readonly #keysQuery: Query<Omit<ServerKeys, 'server'>>;
  readonly #olderQuery: Query<unknown>;

  /** `olderQuery` is a question that the previous release answers too. */
  constructor(
    session: ServerSession,
    peerQueries: PeerQueries,
    olderQuery: Query<unknown>,
    file = PROCESS_KEY_FILE,
  ) {
    const describe = () => this.#describeOwn();
    this.#session = session;
    this.#file = file;
    this.#olderQuery = olderQuery;
    this.#keysQuery = peerQueries.addSingle('secretsKeys', function* () {
      yield;
      return describe();
    });
  }

  get keyring(): Keyring {
    return this.#file.read().keyring;
  }

  /** Whether this server has a key, or may make one. */
  get mayEncrypt(): boolean {
    return this.keyring.newest !== undefined || this.#file.create !== undefined;
  }

  /** Throws NOT_CAPABLE with the cause. `what` names the secret for people. */
  decrypt(value: Uint8Array, context: string, what: string): Uint8Array {
    const clear = this.keyring.decrypt(value, context);
    if (clear) return clear;

    const id = findKeyId(value);
    const isMissing = id !== undefined && !this.keyring.has(id);
    const cause = isMissing ? this.describeMissing(id) : 'it was altered in the store: write it again';
    throw new KvError('NOT_CAPABLE', { detail: `${what} cannot be decrypted, because ${cause}` });
  }

  describeMissing(id: string): string {
    const { problem } = this.#file.read();
    return `${this.#file.server} lacks the secrets key ${id}${problem ? ` (${problem})` : ''}: ${RIGHT_FILE}`;
  }

  /** Takes the first key into use if there is none. Rejects with NOT_CAPABLE or UNAVAILABLE unless the other servers can read the result. */
  async getEncrypt(): Promise<Encrypt> {
    let inUse = await this.readInUse();
    if (inUse.id === undefined) inUse = await this.adopt(await this.agreeOnNewest(), inUse);

    const { keyring } = this;
    const id = inUse.id as string;
    if (keyring.has(id)) return (clear, context) => keyring.encrypt(id, clear, context);
    throw new KvError('NOT_CAPABLE', {
      detail: `no secret can be encrypted, because ${this.describeMissing(id)}`,
    });
  }

  /** Whether nothing has been encrypted yet, and a server of an earlier release still runs. */
  async awaitsUpgrade(): Promise<boolean> {
    if ((await this.readInUse()).id !== undefined) return false;
    return (await this.survey()).some(({ isOutdated }) => isOutdated);
  }

  async readInUse(): Promise<KeyInUse> {
    const { kvs } = await this.#session.range({ key: RECORD_KEY }).catch((error) => {
      const detail = `secrets need a --token-user at this gateway who may read and write ${CONFIG_STORE_PREFIX}`;
      throw isRefusal(error) ? new KvError('NOT_CAPABLE', { detail }) : error;
    });
    const [kv] = kvs;
    return { id: kv && utf8Text(kv.value), revision: kv?.modRevision ?? 0 };
  }

  /** Resolves with the key that is the newest at every server. Rejects with the cause if there is none. */
  async agreeOnNewest(): Promise<string> {
    await this.#file.create?.();
    const servers = await this.survey();
    const newest = new Set(servers.map(({ keys }) => keys?.at(-1)));
    const [id] = newest;
    if (id !== undefined && newest.size === 1) return id;

    const told = servers.filter(({ keys }) => keys);
    const mayPass = told[0]?.keys?.length && new Set(told.map(({ keys }) => keys?.at(-1))).size === 1;
    const isOutage = mayPass && !servers.some(({ isOutdated }) => isOutdated);
    const states = servers.map(describeServer).join('; ');
    const detail = `secrets need a key that every server has (${states})${mayPass ? '' : `: ${SAME_FILE}`}`;
    throw new KvError(isOutage ? 'UNAVAILABLE' : 'NOT_CAPABLE', { detail });
  }

  /** Lets all servers encrypt with this key, unless one of them has replaced `former` already. */
  async adopt(id: string, former: KeyInUse): Promise<KeyInUse> {
    const { succeeded } = await this.#session.txn({
      compare: [ifModRevision(RECORD_KEY, former.revision)],
      success: [{ type: 'put', put: { key: RECORD_KEY, value: utf8(id) } }],
      failure: [],
    });
    if (succeeded) this.#session.context.log.info({ key: id }, 'secrets are now encrypted with this key');
    return this.readInUse();
  }

  /** Asks every member and gateway for the ids of its keys. This server comes first. */
  async survey(): Promise<ServerKeys[]> {
    const client = { connection: this };
    const own = { server: this.#file.server, ...this.#describeOwn() };
    const asked = this.#keysQuery.ask(true, client);
    if (!asked) return [own];

    let others = await asked;
    const isComplete = () => others?.every(({ report }) => report);
    const answering = isComplete() ? [] : await this.#olderQuery.ask(true, client);
    for (let asks = 0; asks < ASKED_AGAIN_MAX && !isComplete(); asks++)
      others = await this.#keysQuery.ask(true, client);
    if (!others) return [own, { server: 'the other gateways', problem: 'they cannot be listed' }];

    const describeSilent = (server: string) =>
      answering?.some((other) => other.server === server && other.report)
        ? { problem: 'it runs an earlier release', isOutdated: true }
        : { problem: 'it does not answer' };
    return [own, ...others.map(({ server, report }) => ({ server, ...(report ?? describeSilent(server)) }))];
  }

  #describeOwn(): Omit<ServerKeys, 'server'> {
    const { keyring, problem } = this.#file.read();
    return { keys: keyring.ids, problem };
  }
}

const describeServer = ({ server, keys, problem }: ServerKeys): string =>
  `${server}: ${problem ?? `its newest key is ${keys?.at(-1)}`}`;
