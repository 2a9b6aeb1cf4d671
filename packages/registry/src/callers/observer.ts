/** What a server knows of a client that follows a service in order to call it. */
import {
  isServiceName,
  type Observer,
  type StillCalled,
  type SyncFrame,
  splitServiceName,
  type TrialFrame,
} from '@muster/contract';
import type { CallerLogin } from './logins.ts';

/** Tells whether a subscription's client may read the service. */
export type SubscriptionPermission = {
  /** Whether the store has let the subscription begin, so that the client may have a view of the service. */
  readonly mayHaveView: boolean;
  /** Asks the store whether the permission is denied. It resolves with false if the store gives no verdict, and never rejects. */
  isDenied(): Promise<boolean>;
};

/** A client on one socket. */
export type ObserverClient = Pick<Observer, 'client' | 'address'> & {
  /** Returns the services of a namespace that the client registers. */
  readonly registers?: (ns: string) => readonly string[];
  /** Returns the callers of a service that the client's reports have named, if they name callers. The client itself is ''. */
  readonly listNamedCallers?: (ns: string, service: string) => readonly string[] | undefined;
  /** Returns the draining instances of a service that the client has said it still calls. */
  listStillCalled?(ns: string, service: string): readonly StillCalled[];
  /** Tells the client which instances of a service are trying a new configuration, if it reports its calls to that service. */
  tellTrial?(frame: TrialFrame): void;
  /** If the client is an importer, this is its latest report on the callers in its own cluster. */
  readonly sync?: SyncFrame | undefined;
};

/** One subscription with `calls`. */
export type TrackedObserver = {
  /** The namespace and the pattern of the services that it follows. */
  readonly service: string;
  readonly client: ObserverClient;
  readonly login: CallerLogin;
  /** Returns the revision up to which the client has seen everything. HTTP streams do not report one. */
  seen: (() => number) | undefined;
  /** When its connection broke, if it has. */
  lostAtMs: number | undefined;
  permission: SubscriptionPermission | undefined;
  /** The check of the permission, while it is under way. */
  verdict: Promise<void> | undefined;
  /** The store's latest verdict. It no longer matters once the subscription has begun. */
  isDenied: boolean;
};

/** The client of every long poll. */
export const POLLER: ObserverClient = { client: '', address: '' };

/** Returns the services as which a client calls. A client's own claims count only while it has no user. */
export function listServices({ registers }: ObserverClient, ns: string, user?: string): readonly string[] {
  if (!user) return registers?.(ns) ?? [];
  const own = splitServiceName(user);
  return own.ns === ns && isServiceName(own.name) ? [own.name] : [];
}
