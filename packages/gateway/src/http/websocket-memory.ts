/** A frame's header has two bytes, up to eight of length, and four of mask (RFC 6455 section 5.2). */
const HEADER_BYTES_MAX = 14;
const FIN = 0x80;
const CONTROL = 0x08;
const MASKED = 0x80;
/** The estimated memory of a fragment or a chunk, apart from its bytes. */
const PIECE_BYTES = 128;
/** The same for the `ArrayBuffer` of a chunk. */
const BUFFER_BYTES = 256;

/**
 * Estimates what `ws` keeps of a message that has not ended, which it does not report. It keeps each fragment as a view
 * of the buffer that it came in, so the payload's length says little. This follows the frames without validating them.
 */
export class UnfinishedMessage {
  readonly #header = Buffer.alloc(HEADER_BYTES_MAX);
  #headerBytes = 0;
  /** The bytes of the current frame's payload that have yet to come. */
  #left = 0;
  #isOpen = false;
  /** Whether the current frame is the last of its message. */
  #isLast = false;
  #bytes = 0;
  #buffer: ArrayBufferLike | undefined;

  /** Takes the next input of the socket, and returns the bytes that are kept now. */
  push(chunk: Uint8Array): number {
    for (let at = 0; at < chunk.length;) {
      if (this.#left === 0) this.#readHeader(chunk[at++] as number);
      const skipped = Math.min(this.#left, chunk.length - at);
      at += skipped;
      this.#left -= skipped;
      if (this.#isLast && this.#left === 0) this.#end();
    }
    if (!this.#isOpen) return 0;
    // Consecutive chunks may be views of one buffer.
    this.#bytes += PIECE_BYTES + (chunk.buffer === this.#buffer ? 0 : BUFFER_BYTES + chunk.buffer.byteLength);
    this.#buffer = chunk.buffer;
    return this.#bytes;
  }

  #readHeader(byte: number): void {
    const header = this.#header;
    header[this.#headerBytes++] = byte;
    const first = header[0] as number;
    const second = header[1] as number;
    const short = second & ~MASKED;
    const lengthBytes = short === 127 ? 8 : short === 126 ? 2 : 0;
    if (this.#headerBytes < 2 + lengthBytes + (second & MASKED ? 4 : 0)) return;
    this.#headerBytes = 0;
    // `ws` closes the socket if the length needs more than six bytes.
    this.#left = short === 127 ? header.readUIntBE(4, 6) : short === 126 ? header.readUInt16BE(2) : short;
    if (first & CONTROL) return;
    this.#isOpen = true;
    this.#isLast = (first & FIN) !== 0;
    this.#bytes += PIECE_BYTES;
  }

  #end(): void {
    this.#isOpen = false;
    this.#isLast = false;
    this.#bytes = 0;
    this.#buffer = undefined;
  }
}
