/** Responses of the key-value service. */
import type {
  DeleteRangeResult,
  EtcdPutResult,
  KeyValue,
  RangeResult,
  ResponseHeader,
  WithHeader,
} from '@muster/kv';
import { handCodec } from './codec.ts';
import { NO_HEADER, readHeader, writeHeader } from './header.ts';
import { readKeyValue, writeKeyValue, writeKeyValues } from './key-value.ts';
import type { ProtoReader } from './reader.ts';
import type { ProtoWriter } from './writer.ts';

/** Writes all fields except the header. */
export function writeRangeResult(writer: ProtoWriter, result: RangeResult): void {
  writeKeyValues(writer, 2, result.kvs);
  writer.flag(3, result.more);
  writer.integer(4, result.count);
}

export function readRangeResult(reader: ProtoReader, end: number): WithHeader<RangeResult> {
  const kvs: KeyValue[] = [];
  let header: ResponseHeader = NO_HEADER;
  let more = false;
  let count = 0;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x0a) header = readHeader(reader);
    else if (tag === 0x12) kvs.push(readKeyValue(reader));
    else if (tag === 0x18) more = reader.flag();
    else if (tag === 0x20) count = reader.integer();
    else reader.unknown(tag, 4);
  }
  return { header, revision: header.revision ?? 0, kvs, more, count };
}

export function writePutResult(writer: ProtoWriter, result: EtcdPutResult): void {
  if (result.prevKv !== undefined) writeKeyValue(writer, 2, result.prevKv);
}

export function readPutResult(reader: ProtoReader, end: number): WithHeader<EtcdPutResult> {
  let header: ResponseHeader = NO_HEADER;
  let prevKv: KeyValue | undefined;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x0a) header = readHeader(reader);
    else if (tag === 0x12) prevKv = readKeyValue(reader);
    else reader.unknown(tag, 2);
  }
  const revision = header.revision ?? 0;
  return prevKv === undefined ? { header, revision } : { header, revision, prevKv };
}

export function writeDeleteRangeResult(writer: ProtoWriter, result: DeleteRangeResult): void {
  writer.integer(2, result.deleted);
  writeKeyValues(writer, 3, result.prevKvs);
}

export function readDeleteRangeResult(reader: ProtoReader, end: number): WithHeader<DeleteRangeResult> {
  const prevKvs: KeyValue[] = [];
  let header: ResponseHeader = NO_HEADER;
  let deleted = 0;
  while (reader.more(end)) {
    const tag = reader.tag();
    if (tag === 0x0a) header = readHeader(reader);
    else if (tag === 0x10) deleted = reader.integer();
    else if (tag === 0x1a) prevKvs.push(readKeyValue(reader));
    else reader.unknown(tag, 3);
  }
  return { header, revision: header.revision ?? 0, deleted, prevKvs };
}

/** Builds a response codec that writes the header in front of the fields of `writeResult`. */
export function responseCodec<T extends { readonly header: ResponseHeader }>(
  writeResult: (writer: ProtoWriter, result: T) => void,
  read: (reader: ProtoReader, end: number) => T,
) {
  return handCodec<T>((writer, result) => {
    writeHeader(writer, result.header);
    writeResult(writer, result);
  }, read);
}

export const rangeResponse = responseCodec(writeRangeResult, readRangeResult);
export const putResponse = responseCodec(writePutResult, readPutResult);
export const deleteRangeResponse = responseCodec(writeDeleteRangeResult, readDeleteRangeResult);

/** One message of a streamed range. Only the last one has the header, `count` and `more`. */
export type RangePart = Pick<WithHeader<RangeResult>, 'kvs'> & Partial<WithHeader<RangeResult>>;

export const rangePart = handCodec<RangePart>(
  (writer, { kvs, count = 0, more = false, revision = 0, header }) => {
    writer.message(1, () => {
      if (header !== undefined) writeHeader(writer, header);
      writeRangeResult(writer, { kvs, count, more, revision });
    });
  },
  (reader, end) => {
    let part: RangePart = { kvs: [] };
    while (reader.more(end)) {
      const tag = reader.tag();
      if (tag !== 0x0a) {
        reader.unknown(tag, 1);
        continue;
      }
      const inner = reader.message();
      part = readRangeResult(reader, inner);
      reader.leave(inner);
    }
    return part;
  },
);
