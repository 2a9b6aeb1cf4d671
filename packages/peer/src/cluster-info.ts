/**
 * Lets a joining member ask for the membership before it has an id. The query uses a connection of its own, with the
 * usual peer certificates.
 */

import type { MemberInfo } from '@muster/kv';
import type { PeerEnv } from './env.ts';
import { describeEnd, FramedSocket } from './framed-socket.ts';
import { buildFrame, createReader, FRAME, MalformedFrame, type PeerFrame, readText } from './frames.ts';
import { MAGIC, PROTOCOL_VERSION, PROTOCOL_VERSION_MIN } from './handshake.ts';
import { PEER_LIMITS } from './limits.ts';
import { openSocket } from './open-socket.ts';
import { parsePeerAddress } from './peer-url.ts';

/** A cluster as one of its members knows it. */
export type ClusterInfo = {
  readonly clusterId: bigint;
  /** The peer protocols that the member speaks. */
  readonly versionMin: number;
  readonly versionMax: number;
  readonly serverVersion: string;
  readonly members: readonly MemberInfo[];
  /** The ids of removed members. */
  readonly removed: readonly bigint[];
};

const LEARNER = 1;

/** Throws `MalformedFrame` if the frame is not a valid query. */
export function checkQuery(frame: PeerFrame): void {
  if (createReader(frame).u32le() !== MAGIC) throw new MalformedFrame('a query without magic number');
}

export function encodeClusterInfo(
  info: Pick<ClusterInfo, 'clusterId' | 'serverVersion' | 'members' | 'removed'>,
): Uint8Array {
  return buildFrame(FRAME.clusterInfo, (writer) => {
    writer.varint(PROTOCOL_VERSION_MIN);
    writer.varint(PROTOCOL_VERSION);
    writer.u64le(info.clusterId);
    writer.text(info.serverVersion);
    writer.varint(info.members.length);
    for (const member of info.members) {
      writer.u64le(member.id);
      writer.u8(member.isLearner ? LEARNER : 0);
      writer.text(member.name);
      for (const urls of [member.peerUrls, member.clientUrls]) {
        writer.list(urls, (url) => writer.text(url));
      }
    }
    writer.list(info.removed, (id) => writer.u64le(id));
  });
}

/** Throws `MalformedFrame`. Later versions may add fields to the end; they are ignored. */
function decodeClusterInfo(frame: PeerFrame): ClusterInfo {
  if (frame.type !== FRAME.clusterInfo)
    throw new MalformedFrame(`expected cluster info, got frame ${frame.type}`);
  const reader = createReader(frame);
  const list = <T>(read: () => T): T[] => reader.list(read, PEER_LIMITS.confStateIds);
  const text = () => readText(reader);
  return {
    versionMin: reader.varint(),
    versionMax: reader.varint(),
    clusterId: reader.u64le(),
    serverVersion: text(),
    members: list(() => {
      const id = reader.u64le();
      const isLearner = (reader.u8() & LEARNER) !== 0;
      const name = text();
      const peerUrls = list(text);
      return { id, name, peerUrls, clientUrls: list(text), isLearner };
    }),
    // This list grows for as long as the cluster lives, so only the frame bounds it.
    removed: reader.list(() => reader.u64le()),
  };
}

/** Whether there is a peer protocol that both sides speak. */
export function speaksWith(info: Pick<ClusterInfo, 'versionMin' | 'versionMax'>): boolean {
  return info.versionMin <= PROTOCOL_VERSION && info.versionMax >= PROTOCOL_VERSION_MIN;
}

/** Queries the member at a peer URL. Rejects if it does not respond within `PEER_LIMITS.queryMs`. */
export function fetchClusterInfo(url: string, env: Pick<PeerEnv, 'clock' | 'tls'>): Promise<ClusterInfo> {
  return new Promise((resolve, reject) => {
    const { clock } = env;
    const settle = (run: () => void): void => {
      clock.cancel(timer);
      link.destroy();
      run();
    };
    const link = new FramedSocket(openSocket(parsePeerAddress(url), env), clock, PEER_LIMITS, {
      onFrame: (frame) => {
        const info = decodeClusterInfo(frame);
        settle(() => resolve(info));
      },
      onEnd: (end) => settle(() => reject(new Error(`${url}: ${describeEnd(end)}`))),
    });
    const timer = clock.schedule(PEER_LIMITS.queryMs, () =>
      settle(() => reject(new Error(`${url}: no answer within ${PEER_LIMITS.queryMs} ms`))),
    );
    link.trust();
    link.write(buildFrame(FRAME.query, (writer) => writer.u32le(MAGIC)));
  });
}
