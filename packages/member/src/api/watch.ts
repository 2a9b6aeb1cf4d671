import { getClientAddress } from '@muster/admission';
import { EMPTY_BYTES, mark, onAbort } from '@muster/base';
import { ERRORS, KvError, watchReason } from '@muster/contract';
import {
  checkRead,
  type EtcdApi,
  type EtcdCallOptions,
  type Principal,
  pendingWatch,
  type WatchHandle,
  type WatchRequest,
  type WatchSink,
} from '@muster/kv';
import { ANY_USER_OF_THE_NAME } from '../apply/ended-logins.ts';
import { reasonAgainstWatch } from '../apply/watch-permissions.ts';
import type { Member } from '../main-loop/member.ts';
import type { Calls, PermissionCheck } from './calls.ts';

/** etcd's Watch service. A watch needs its login, and read access to its range, for as long as it lasts (see `revokeWatches`). */
export function watchService(calls: Calls) {
  return {
    watch(request, sink, options = {}) {
      const handle = open(calls, request, sink, options);
      onAbort(options.signal, () => handle.cancel());
      return handle;
    },
  } satisfies Partial<EtcdApi>;
}

/** Never throws: the sink of a refused watch gets a single `canceled` response. */
function open(calls: Calls, request: WatchRequest, sink: WatchSink, options: EtcdCallOptions): WatchHandle {
  const { member } = calls;
  try {
    calls.admit(options);
    // A member with a full disk knows its leader, but learns of no new events.
    calls.requireLeader(options, member.isFollowing);
    if (options.requireLeader && member.watchdog.isBehind) throw new KvError('NO_LEADER');
  } catch (error) {
    return member.hub.refuse(sink, KvError.from(error).message);
  }
  const { key, rangeEnd = EMPTY_BYTES } = request;
  const reasonAgainst = (origin: Principal) =>
    reasonAgainstWatch(member.machine.auth, origin, { key, rangeEnd });
  const refuse = (error: unknown) => member.hub.refuse(sink, watchReason(error));
  const startLate = (origin: Principal) => () => {
    // The permission may have been revoked since the check, when there was no watch to cancel yet.
    const reason = reasonAgainst(origin);
    if (reason === undefined) return start(member, request, sink, options, origin);
    mark('member: permissions-gone-while-a-watch-waited');
    return member.hub.refuse(sink, reason);
  };
  // A stream outlives its watches, so its caller cannot say whether this one is still wanted.
  const asking = {
    ...options,
    caller: {
      connection: options.caller?.connection ?? member,
      address: options.caller?.address,
      aborted: false,
    },
  };
  try {
    const origin = calls.gate.identify(asking);
    if (!(origin instanceof Promise) && reasonAgainst(origin) === undefined) {
      return start(member, request, sink, options, origin);
    }
    const check: PermissionCheck = (auth, now) => checkRead(auth, now, key, request.rangeEnd);
    const begin = calls.permit(asking, check, origin).then(startLate, (error) => () => refuse(error));
    return pendingWatch(begin, asking.caller);
  } catch (error) {
    return refuse(error);
  }
}

function start(
  member: Member,
  request: WatchRequest,
  sink: WatchSink,
  options: EtcdCallOptions,
  origin: Principal,
): WatchHandle {
  const { certificateName, token, impersonate } = options;
  // If authentication is enabled while the watch lasts, it belongs to the user that the certificate names.
  // A token takes precedence over the certificate, so a watch that came with one ends instead.
  const isNamed =
    origin === 'anonymous' && (token ?? impersonate) === undefined && certificateName !== undefined;
  const holder: Principal = isNamed
    ? { username: certificateName, authRevision: ANY_USER_OF_THE_NAME }
    : origin;
  const client = { address: getClientAddress(options), connection: options.caller?.connection ?? member };
  const watch = (into: WatchSink) => member.hub.watch(request, into, holder, client);
  return options.requireLeader ? new LeaderBoundWatch(member, watch, sink) : watch(sink);
}

/** A watch that `LeaderWatchdog` cancels when the member is cut off from the cluster. */
class LeaderBoundWatch implements WatchHandle {
  readonly #member: Member;
  readonly #handle: WatchHandle;
  readonly #end: () => void;

  constructor(member: Member, watch: (into: WatchSink) => WatchHandle, sink: WatchSink) {
    this.#member = member;
    this.#end = () => {
      this.#handle.cancel();
      const header = member.header(member.machine.currentRevision);
      sink({ type: 'canceled', header, compactRevision: 0, reason: ERRORS.NO_LEADER.text });
    };
    this.#handle = watch((response) => {
      if (response.type === 'canceled') member.watchdog.watches.delete(this.#end);
      return sink(response);
    });
    member.watchdog.watches.add(this.#end);
  }

  get nextRevision(): number {
    return this.#handle.nextRevision;
  }

  cancel(): void {
    this.#member.watchdog.watches.delete(this.#end);
    this.#handle.cancel();
  }

  resume(): void {
    this.#handle.resume();
  }

  requestProgress(): void {
    this.#handle.requestProgress();
  }
}
