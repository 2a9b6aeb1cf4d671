import { mark, orElse } from '@muster/base';
import { decodeConfChange, type Message, type NodeId } from '@muster/raft';
import type { Applying } from '../apply/effects.ts';
import type { SnapshotInstaller } from '../apply/snapshot-installer.ts';
import type { PeerEvent, PeerMessage } from '../host/ports.ts';
import type { StoreEpoch } from '../maintenance/epoch.ts';
import type { JoinCheck } from '../membership/join-check.ts';

type ReceivingMember = Applying & {
  readonly epoch: StoreEpoch;
  readonly installer: SnapshotInstaller;
  readonly joinCheck: JoinCheck;
};

/** Routes an event of the peer transport to the part that handles it. */
export function onPeerEvent(member: ReceivingMember, event: PeerEvent): void {
  if (member.phase !== 'running') return;
  const { raft, joinCheck } = member;
  switch (event.type) {
    case 'message':
      onMessage(member, event.from, event.message);
      break;
    case 'snapshotReceived':
      if (!joinCheck.acceptsFrom(event.from)) break;
      member.installer.onReceived(event.message.snapshot.index, event.name);
      raft.step(event.message);
      break;
    case 'disconnected':
      if (event.reset) raft.leaderGone(event.peer);
      raft.reportUnreachable(event.peer);
      member.leadership.onChange();
      break;
    case 'connected':
      joinCheck.ask(event.peer);
      member.membership.onConnected(event.peer);
      break;
    case 'removed':
      member.membership.onToldOfRemoval(event.by);
      break;
  }
  member.wake();
}

function onMessage(member: ReceivingMember, from: NodeId, message: PeerMessage): void {
  if (message.type === 'raft') return onRaftMessage(member, message.message);
  const { type, id, body } = message;
  if (type === 'request') member.memberCalls.onRequest(from, id, body);
  else if (!member.joinCheck.onResponse(from, id, body)) member.memberCalls.onResponse(from, id, body);
}

function onRaftMessage(member: ReceivingMember, message: Message): void {
  const { joinCheck, memoryLog, limits } = member;
  if (!joinCheck.acceptsFrom(message.from)) return mark('member: raft-message-before-the-join-check');
  // Dropping the entries is the backpressure: the leader waits for an acknowledgement.
  if (message.type === 'append' && message.entries.length > 0 && memoryLog.byteSize > limits.logBytesMax) {
    return mark('member: append-dropped-for-a-full-log');
  }
  // Responses carry the store's epoch, so reads wait for it. The follower will ask again.
  if (message.type === 'readIndex' && !member.epoch.settled) return;
  if (message.type === 'propose' && message.entries[0]?.type === 'config') {
    const { data } = message.entries[0];
    // A change that cannot be decoded has no step. Raft refuses it.
    const step = orElse(() => decodeConfChange(data).step, undefined);
    if (step) member.leadership.beforeChange(step);
  }
  member.raft.step(message);
}
