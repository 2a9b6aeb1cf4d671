/** Reads and writes the response header. */
import type { ResponseHeader } from '@muster/kv';
import type { ProtoReader } from './reader.ts';
import { ProtoWriter } from './writer.ts';

let lastIds: { readonly clusterId: bigint; readonly memberId: bigint; readonly bytes: Buffer } | undefined;
const scratch = new ProtoWriter();

/** Caches the ids: they hardly ever change, and encoding a bigint costs as much as the rest of a small response. */
function idBytes(header: ResponseHeader): Buffer {
  if (lastIds?.clusterId === header.clusterId && lastIds.memberId === header.memberId) return lastIds.bytes;
  scratch.id(1, header.clusterId);
  scratch.id(2, header.memberId);
  lastIds = { clusterId: header.clusterId, memberId: header.memberId, bytes: scratch.take() };
  return lastIds.bytes;
}

/** Writes the header, which is field 1 of every response. */
export function writeHeader(writer: ProtoWriter, header: ResponseHeader): void {
  writer.message(1, () => {
    writer.raw(idBytes(header));
    writer.integer(3, header.revision ?? 0);
    writer.integer(4, header.raftTerm);
  });
}

/** Writes the header of a response inside a transaction, which has only the revision. */
export function writeRevisionHeader(writer: ProtoWriter, revision: number): void {
  writer.message(1, () => writer.integer(3, revision));
}

export const NO_HEADER: ResponseHeader = { clusterId: 0n, memberId: 0n, raftTerm: 0 };

export function readHeader(reader: ProtoReader): ResponseHeader {
  const end = reader.message();
  let clusterId = 0n;
  let memberId = 0n;
  let revision = 0;
  let raftTerm = 0;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x08) clusterId = reader.unsigned();
    else if (tag === 0x10) memberId = reader.unsigned();
    else if (tag === 0x18) revision = reader.integer();
    else if (tag === 0x20) raftTerm = reader.integer();
    else reader.unknown(tag, 4);
  }
  reader.leave(end);
  return revision === 0 ? { clusterId, memberId, raftTerm } : { clusterId, memberId, revision, raftTerm };
}
