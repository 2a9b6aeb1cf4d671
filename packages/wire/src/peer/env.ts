import type { Clock, Log, Prng } from '@muster/base';
import type { PeerEvent } from '@muster/member';
import type { TlsIdentity } from '@muster/port';
import type { NodeId } from '@muster/raft';
import type { Self } from './handshake.ts';
import type { PeerLimits } from './limits.ts';
import type { SnapshotFiles } from './snapshot-files.ts';

/** What went wrong so far. */
export type PeerTallies = {
  /** Connections that were up and are not any more. */
  disconnected: number;
  /** Connections closed because what came in made no sense. */
  malformed: number;
  /** Snapshots that did not come in whole. */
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
  /** There must be one where an address says `tls`. */
  readonly tls: TlsIdentity | undefined;
  readonly emit: (event: PeerEvent) => void;
  /** Where the others can dial this member, as far as it knows. */
  readonly urls: () => readonly string[];
  readonly tallies: PeerTallies;
  /** A peer has been talking to another process with this member's id for too long for that to be its former life. */
  readonly onTwin: (reason: string) => void;
  readonly onRoundTrip: (peer: NodeId, ms: number) => void;
};
