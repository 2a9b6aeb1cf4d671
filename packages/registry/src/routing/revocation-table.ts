/** The records from which callers learn which expired instances they must not keep. They lie beside the rules, so one watch follows both. */
import { orElse, utf8, utf8Text } from '@muster/base';
import type { Revoked } from '@muster/contract';
import type { KeyValue } from '@muster/kv';
import { ROUTING_PREFIX, type ServiceId } from '@muster/services';

/** Callers get this many of a service's revoked logins, and as many of its deregistered instances. The newest are kept. */
const REVOKED_MAX = 100;
const RECORD_BYTES_MAX = 8192;
const RECORD_KEY = /^(logins|deregistered)\/([^/]+)\/([^/]+)\/([^/]{1,128})$/;

/** A login that has registered instances. */
export type RegisteringLogin = {
  /** The user as whom it acts. */
  readonly user: string;
  /** The ids of its certificate's key or of its issuer's rules. A password has none. */
  readonly ids: readonly string[];
};

export type RevocationRecord = ServiceId & {
  /** A record says that a login has registered in the service, or that an operator has deregistered an unlisted instance. */
  readonly kind: 'logins' | 'deregistered';
  /** The login's `loginId`, or the instance's id. */
  readonly id: string;
  /** The login, until it is revoked. Callers are told of each record that has none. */
  readonly registrant?: RegisteringLogin | undefined;
};

type RecordName = Omit<RevocationRecord, 'registrant'>;

export const toRecordKey = ({ kind, ns, service, id }: RecordName): Uint8Array =>
  utf8(`${ROUTING_PREFIX}${kind}/${ns}/${service}/${id}`);

export class RevocationTable {
  /** The records by `<ns>/<service>` and then by `<kind>/<id>`. */
  readonly #services = new Map<string, Map<string, RevocationRecord & { readonly revision: number }>>();

  /** Applies the change of a key. Returns the service, if the key is that of a record. */
  apply(key: string, isPut: boolean, { value, modRevision: revision }: KeyValue): ServiceId | undefined {
    const [, kind, ns = '', service = '', id = ''] = RECORD_KEY.exec(key.slice(ROUTING_PREFIX.length)) ?? [];
    if (kind !== 'logins' && kind !== 'deregistered') return undefined;

    const name = `${ns}/${service}`;
    const records = this.#services.get(name) ?? new Map();
    if (isPut) records.set(`${kind}/${id}`, { kind, ns, service, id, revision, registrant: decode(value) });
    else records.delete(`${kind}/${id}`);

    if (records.size > 0) this.#services.set(name, records);
    else this.#services.delete(name);
    return { ns, service };
  }

  clear(): void {
    this.#services.clear();
  }

  get({ kind, ns, service, id }: RecordName): RevocationRecord | undefined {
    return this.#services.get(`${ns}/${service}`)?.get(`${kind}/${id}`);
  }

  list(): RevocationRecord[] {
    return [...this.#services.values()].flatMap((records) => [...records.values()]);
  }

  /** Returns what the service's callers are told, or `undefined` if nothing is revoked. */
  findRevoked(name: ServiceId): Revoked | undefined {
    const listIds = (kind: RecordName['kind']) =>
      this.#listRevoked({ ...name, kind })
        .slice(0, REVOKED_MAX)
        .map(({ id }) => id);
    const logins = listIds('logins');
    const instances = listIds('deregistered');
    return logins.length + instances.length > 0 ? { logins, instances } : undefined;
  }

  /** Lists the records of which callers are no longer told. */
  listSurplus(name: Omit<RecordName, 'id'>): RevocationRecord[] {
    return this.#listRevoked(name).slice(REVOKED_MAX);
  }

  #listRevoked({ kind, ns, service }: Omit<RecordName, 'id'>): RevocationRecord[] {
    return [...(this.#services.get(`${ns}/${service}`)?.values() ?? [])]
      .filter((record) => record.kind === kind && !record.registrant)
      .sort((a, b) => b.revision - a.revision);
  }
}

function decode(value: Uint8Array): RegisteringLogin | undefined {
  return orElse(() => {
    const { user, ids } = JSON.parse(utf8Text(value.subarray(0, RECORD_BYTES_MAX)));
    const isValid = Array.isArray(ids) && [user, ...ids].every((text) => typeof text === 'string');
    return isValid ? { user, ids } : undefined;
  }, undefined);
}
