import type { Socket } from 'node:net';
import type { Clock, Log, Prng } from '@muster/base';
import type { TlsIdentity } from '@muster/http-server';
import type { PeerEvent, SnapshotFiles } from '@muster/member';
import type { NodeId } from '@muster/raft';
import type { Self } from './handshake.ts';
import type { PeerLimits } from './limits.ts';

/** Counts failures since the start. */
export type PeerCounters = {
  /** Established connections that were lost. */
  disconnected: number;
  /** Connections that were closed for a malformed frame. */
  malformed: number;
  /** Snapshots that were not received completely. */
  snapshotsLost: number;
};

/** What every part of one transport shares. */
export type PeerEnv = {
  readonly self: Self;
  readonly clock: Clock;
  readonly prng: Prng;
  readonly log: Log;
  readonly limits: PeerLimits;
  readonly snapshots: SnapshotFiles;
  /** Required if any address uses TLS. */
  readonly tls: TlsIdentity | undefined;
  readonly emit: (event: PeerEvent) => void;
  /** Returns this member's own peer URLs, if they are known yet. */
  readonly urls: () => readonly string[];
  /** Whether a URL may be dialled although the table of members does not have it. */
  readonly mayDial: (url: string) => boolean;
  /** Whether a connection comes from an address of a peer. That earns it room for its handshake, and no trust. */
  readonly isFromPeer: (socket: Socket) => boolean;
  readonly counters: PeerCounters;
  /** Called when a peer has been connected to another process with this id for longer than a restart explains. */
  readonly onDuplicateId: (reason: string) => void;
  readonly onRoundTrip: (peer: NodeId, ms: number) => void;
};
