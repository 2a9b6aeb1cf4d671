import { KvError, parseUrl } from '@muster/contract';
import type { MemberInfo } from '@muster/kv';
import { majority, type NodeId } from '@muster/raft';

/** How long a member must have been connected to count as healthy, in milliseconds (etcd: 5 s). */
const HEALTHY_MS = 5000;

/** A learner may be promoted once it has this share of the leader's log (etcd: 90 %). */
const READY_SHARE = 0.9;

/** Every member stores these URLs, sends them in handshakes and dials them round-robin, so their number is bounded. */
const URLS_MAX = 16;
/** A name in the DNS has at most 253 characters. Nothing can be dialled at port 0. */
const PEER_URL = /^https?:\/\/(?:\[[0-9a-fA-F:.]{2,45}\]|[\p{L}\p{N}._-]{1,253}):(?!0+$)\d{1,5}$/u;
const SHOWN_CHARS = 300;

/** The cluster as one member sees it. */
export type MembershipView = {
  readonly self: NodeId;
  readonly members: readonly MemberInfo[];
  readonly connectedForMs: (member: NodeId) => number | undefined;
};

/**
 * This and the next two functions are etcd's `strict-reconfig-check`
 * (docs/internals/etcd-behaviour.md#reconfiguration-checks). They throw etcd's error if a change would leave the
 * cluster without a running majority.
 */
export function checkAdd(view: MembershipView, isLearner: boolean): void {
  const voters = votersOf(view);
  if (!isLearner) {
    const started = voters.filter(isStarted).length;
    // A lone member may always get a second one, although that one is yet to start.
    const isSecond = started === 1 && voters.length === 1;
    if (!isSecond && started < majority(voters.length + 1)) throw new KvError('MEMBER_NOT_ENOUGH_STARTED');
  }
  if (voters.length > 1 && healthy(view, voters) < majority(voters.length + 1)) {
    throw new KvError('UNHEALTHY_CLUSTER');
  }
}

export function checkRemove(view: MembershipView, leaving: MemberInfo): void {
  if (leaving.isLearner) return;
  const staying = votersOf(view).filter((member) => member.id !== leaving.id);
  const started = staying.filter(isStarted).length;
  if (staying.length === 0 || started < majority(staying.length))
    throw new KvError('MEMBER_NOT_ENOUGH_STARTED');
  // Removing a member that is down cannot shrink the running majority.
  if (leaving.id !== view.self && view.connectedForMs(leaving.id) === undefined) return;
  // etcd subtracts the leaving member from the healthy ones even if it was not among them.
  if (healthy(view, staying) < majority(staying.length)) throw new KvError('UNHEALTHY_CLUSTER');
}

export function checkPromote(view: MembershipView): void {
  const voters = votersOf(view);
  const started = voters.filter(isStarted).length + 1;
  if (started < majority(voters.length + 1)) throw new KvError('MEMBER_NOT_ENOUGH_STARTED');
}

/** Whether a learner whose log reaches `match` has caught up with a leader whose log reaches `leaderMatch`. */
export function isCaughtUp(match: number, leaderMatch: number): boolean {
  return match >= leaderMatch * READY_SHARE;
}

/** A member publishes its name when it first runs. */
export function isStarted(member: MemberInfo): boolean {
  return member.name !== '';
}

export function votersOf(view: MembershipView): readonly MemberInfo[] {
  return view.members.filter((member) => !member.isLearner);
}

function healthy(view: MembershipView, voters: readonly MemberInfo[]): number {
  const isHealthy = ({ id }: MemberInfo) => id === view.self || (view.connectedForMs(id) ?? 0) > HEALTHY_MS;
  return voters.filter(isHealthy).length;
}

/**
 * Returns the URLs sorted and without duplicates. Throws `MEMBER_BAD_URLS` unless each is just scheme, host and port.
 * With `onlyTls` it refuses `http://`, at which the members would talk to anybody, in clear text.
 */
export function checkedPeerUrls(urls: readonly string[], onlyTls = false): readonly string[] {
  const refuse = (detail: string): never => {
    throw new KvError('MEMBER_BAD_URLS', { detail });
  };
  if (urls.length === 0 || urls.length > URLS_MAX)
    refuse(`got ${urls.length} URLs; expected 1 to ${URLS_MAX}`);
  const trimmed = urls.map((url) => url.trim());
  for (const url of trimmed) {
    // The transport parses URLs by the standard, which also refuses malformed addresses and ports.
    if (!PEER_URL.test(url) || !parseUrl(url)) {
      refuse(`got ${url.slice(0, SHOWN_CHARS)}; expected URLs such as http://10.0.0.1:2380`);
    }
    if (onlyTls && !url.startsWith('https:')) {
      refuse(`got ${url}; expected https, because this member requires certificates of its peers`);
    }
  }
  return [...new Set(trimmed)].sort();
}
