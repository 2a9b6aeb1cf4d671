import { mark } from '@muster/base';
import { decodeConfChange, type NodeId, type RaftNode } from '@muster/raft';
import type { Installer } from './apply/image-installer.ts';
import type { Admission } from './membership/admission.ts';
import type { Membership } from './membership/membership.ts';
import type { PeerEvent, PeerMessage } from './ports.ts';
import type { HandOver } from './replication/hand-over.ts';
import type { LeaderLink } from './requests/member-calls.ts';

/** Who takes what comes from the other members. Raft hears nothing before this member is admitted. */
export function peerEvents(to: {
  readonly raft: RaftNode;
  readonly link: LeaderLink;
  readonly admission: Admission;
  readonly installer: Installer;
  readonly handOver: HandOver;
  readonly membership: Membership;
  /** No more entries fit into this member's log: they are dropped unheard, which is what makes their sender wait. */
  readonly isFull: () => boolean;
  /** The store has the name that answers are to give: questions for the newest index go unheard before, and come again. */
  readonly isNamed: () => boolean;
}): (event: PeerEvent) => void {
  const { raft, link, admission, installer, handOver, membership, isFull, isNamed } = to;
  const onMessage = (from: NodeId, message: PeerMessage) => {
    if (message.type === 'raft') {
      const { message: inner } = message;
      const isDropped = inner.type === 'append' && inner.entries.length > 0 && isFull();
      if (!admission.admitted) mark('member: raft-message-before-admission');
      if (isDropped) mark('member: append-dropped-for-a-full-log');
      if (!admission.admitted || isDropped) return;
      if (inner.type === 'readIndex' && !isNamed()) return;
      if (inner.type === 'propose') forwarded(inner.entries);
      raft.step(inner);
    } else if (message.type === 'request') {
      link.onRequest(from, message.id, message.body);
    } else {
      const { id, body } = message;
      if (!admission.onResponse(from, id, body)) link.onResponse(from, id, body);
    }
  };
  /** Its refusal follows from what `beforeChange` started. */
  const forwarded = (entries: readonly { readonly type: string; readonly data: Uint8Array }[]): void => {
    const [entry] = entries;
    if (entry?.type === 'config') handOver.beforeChange(decodeConfChange(entry.data).steps);
  };
  return (event) => {
    switch (event.type) {
      case 'message':
        onMessage(event.from, event.message);
        break;
      case 'snapshotReceived':
        if (!admission.admitted) break;
        installer.onReceived(event.message.snapshot.index, event.name);
        raft.step(event.message);
        break;
      case 'disconnected':
        if (event.reset) raft.leaderGone(event.peer);
        raft.reportUnreachable(event.peer);
        handOver.onChange();
        break;
      case 'connected':
        admission.ask(event.peer);
        break;
      case 'removed':
        membership.onToldOfRemoval(event.by);
        break;
    }
  };
}
