/**
 * Node bounds the queues of a stream by their bytes, but each piece in them takes hundreds of bytes more. These
 * functions charge for that. They patch the stream's methods, because it has no events for its queues.
 */
import type { Readable, Writable } from 'node:stream';

/** Sets the charge. */
type Hold = (bytes: number) => void;

/** A piece of input has an `ArrayBuffer` of its own. */
const INPUT_PIECE_BYTES = 384;
/** A piece of output may keep a block of Node's buffer pool. */
const OUTPUT_PIECE_BYTES = 1024;
/** Any connection costs as much as this many pieces. */
const FREE_PIECES = 8;

/** Charges for the input that Node goes on reading while `stream` is paused. */
export function chargeUnread(stream: Readable, hold: Hold): void {
  const { push, read, _read } = stream;
  let pieces = 0;
  const account = (change: number): void => {
    const bytes = stream.readableLength;
    pieces = bytes === 0 || stream.destroyed ? 0 : pieces + change;
    const charge = pieces === 0 ? 0 : bytes + pieces * INPUT_PIECE_BYTES;
    hold(charge > FREE_PIECES * INPUT_PIECE_BYTES ? charge : 0);
  };
  stream.push = (piece, encoding) => {
    const hasRoom = push.call(stream, piece, encoding);
    if (stream.readableLength > 0) account(1);
    return hasRoom;
  };
  stream.read = (size) => {
    const piece = read.call(stream, size);
    if (piece !== null && pieces > 0) account(-1);
    return piece;
  };
  // When the stream flows again, Node 26 takes the last piece without `read`, and then asks for more.
  stream._read = (size) => {
    if (pieces > 0) account(0);
    _read.call(stream, size);
  };
}

/** Charges for the number of writes that wait in `stream`. Whoever writes charges for their bytes. */
export function chargeUnsent(stream: Writable, hold: Hold): void {
  const { write, _write, _writev } = stream;
  let pieces = 0;
  const account = (change: number): void => {
    pieces = stream.destroyed ? 0 : Math.max(0, pieces + change);
    hold(Math.max(0, pieces - FREE_PIECES) * OUTPUT_PIECE_BYTES);
  };
  stream.write = (...args: unknown[]) => {
    const waits = stream.writableLength > 0;
    if (waits) pieces++;
    const hasRoom = Reflect.apply(write, stream, args);
    if (waits) account(0);
    return hasRoom;
  };
  const releasing = (count: number, done: (error?: Error | null) => void): typeof done =>
    pieces === 0
      ? done
      : (error) => {
          account(-count);
          done(error);
        };
  stream._write = (chunk, encoding, done) => _write.call(stream, chunk, encoding, releasing(1, done));
  if (_writev)
    stream._writev = (chunks, done) => _writev.call(stream, chunks, releasing(chunks.length, done));
}
