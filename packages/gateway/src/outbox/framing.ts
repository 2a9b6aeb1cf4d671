/** One message: a buffer, or several if its large parts are shared with other messages. */
export type Piece = Buffer | readonly Buffer[];

/** Turns the pieces of one flush into the buffers to write. `size` is their total length. */
export type Framing = (pieces: readonly Piece[], size: number) => readonly Buffer[];

/** Buffers of this size or more are never copied just to save a write. */
const LARGE_BYTES = 64 * 1024;

const listParts = (piece: Piece): readonly Buffer[] => (Buffer.isBuffer(piece) ? [piece] : piece);

export function measurePiece(piece: Piece): number {
  return Buffer.isBuffer(piece) ? piece.length : piece.reduce((size, part) => size + part.length, 0);
}

/** Concatenates adjacent small buffers and leaves large ones as they are. */
function gathered(buffers: Iterable<Buffer>): readonly Buffer[] {
  const out: Buffer[] = [];
  let small: Buffer[] = [];
  const close = (): void => {
    if (small.length > 0) out.push(small.length === 1 ? (small[0] as Buffer) : Buffer.concat(small));
    small = [];
  };
  for (const buffer of buffers) {
    if (buffer.length < LARGE_BYTES) {
      small.push(buffer);
    } else {
      close();
      out.push(buffer);
    }
  }
  close();
  return out;
}

/** Adds no framing. */
export function joined(pieces: readonly Piece[]): readonly Buffer[] {
  return gathered(pieces.every(Buffer.isBuffer) ? pieces : pieces.flatMap(listParts));
}

/** Writes each piece separately, so that Node makes it one chunk (HTTP/1.1) or frame (HTTP/2). */
export function apart(pieces: readonly Piece[]): readonly Buffer[] {
  return pieces.map(joinPiece);
}

function joinPiece(piece: Piece): Buffer {
  return Buffer.isBuffer(piece) ? piece : Buffer.concat(piece);
}

/**
 * Makes each piece one HTTP chunk (RFC 9112 section 7.1). Clients such as etcd3gw parse one message per chunk and would
 * lose any others in it.
 */
export function httpChunks(pieces: readonly Piece[], size: number): readonly Buffer[] {
  if (size < LARGE_BYTES) return smallChunks(pieces.map(joinPiece), size);
  return gathered(
    pieces.flatMap((piece) => [
      Buffer.from(`${measurePiece(piece).toString(16)}\r\n`, 'latin1'),
      ...listParts(piece),
      CRLF,
    ]),
  );
}

const CRLF = Buffer.from('\r\n', 'latin1');

function smallChunks(pieces: readonly Buffer[], size: number): readonly Buffer[] {
  const chunks = Buffer.allocUnsafe(size + pieces.length * CHUNK_BYTES_MAX);
  let at = 0;
  for (const piece of pieces) {
    at += chunks.write(`${piece.length.toString(16)}\r\n`, at, 'latin1');
    at += piece.copy(chunks, at);
    at += chunks.write('\r\n', at, 'latin1');
  }
  return [chunks.subarray(0, at)];
}

/** The overhead of a chunk: up to eight hexadecimal digits and two CRLFs. */
const CHUNK_BYTES_MAX = 8 + 2 + 2;

/** Makes each line one WebSocket text frame, without its newline. */
export function lineFrames(lines: readonly Piece[], size: number): readonly Buffer[] {
  if (size < LARGE_BYTES) return smallFrames(lines.map(joinPiece), size);
  return gathered(
    lines.flatMap((line) => {
      const length = measurePiece(line) - 1;
      const head = Buffer.allocUnsafe(headBytes(length));
      writeHead(head, 0, length);
      const parts = listParts(line);
      return [head, ...parts.slice(0, -1), (parts.at(-1) as Buffer).subarray(0, -1)];
    }),
  );
}

function smallFrames(lines: readonly Buffer[], size: number): readonly Buffer[] {
  const frames = Buffer.allocUnsafe(size + lines.length * HEAD_BYTES_MAX);
  let at = 0;
  for (const line of lines) {
    const length = line.length - 1;
    at += writeHead(frames, at, length);
    at += line.copy(frames, at, 0, length);
  }
  return [frames.subarray(0, at)];
}

/** A whole, unmasked WebSocket text frame (RFC 6455 section 5.2), as servers send it. */
export function textFrame(text: string): Buffer {
  const length = Buffer.byteLength(text);
  const head = headBytes(length);
  const frame = Buffer.allocUnsafe(head + length);
  writeHead(frame, 0, length);
  frame.write(text, head);
  return frame;
}

/** Works like `textFrame` for a text whose end is shared with other frames, and is not copied. */
export function sharedTextFrame(beginning: string, end: Buffer): Piece {
  const ownBytes = Buffer.byteLength(beginning);
  const length = ownBytes + end.length;
  const own = Buffer.allocUnsafe(headBytes(length) + ownBytes);
  own.write(beginning, writeHead(own, 0, length));
  return [own, end];
}

/** `text` has at most 125 bytes. */
export const pingFrame = (text: string): Buffer => textFrame(text).fill(PING_FRAME, 0, 1);

const PING_FRAME = 0x89;
const TEXT_FRAME = 0x81;
const HEAD_BYTES_MAX = 10;

function headBytes(length: number): number {
  if (length < 126) return 2;
  return length < 0x1_0000 ? 4 : HEAD_BYTES_MAX;
}

/** Writes the head of a text frame and returns its size. */
function writeHead(into: Buffer, at: number, length: number): number {
  const head = headBytes(length);
  into[at] = TEXT_FRAME;
  if (head === 2) {
    into[at + 1] = length;
  } else if (head === 4) {
    into[at + 1] = 126;
    into.writeUInt16BE(length, at + 2);
  } else {
    into[at + 1] = 127;
    into.writeBigUInt64BE(BigInt(length), at + 2);
  }
  return head;
}
