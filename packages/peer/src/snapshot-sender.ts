import type { Timer } from '@muster/base';
import type { SnapshotMessage, SnapshotSource } from '@muster/member';
import type { NodeId } from '@muster/raft';
import type { PeerEnv } from './env.ts';
import { describeEnd, FramedSocket } from './framed-socket.ts';
import { buildFrame, FRAME, frameHead, type PeerFrame } from './frames.ts';
import { decodeAnswer } from './handshake.ts';
import { openSocket } from './open-socket.ts';
import { helloTo } from './outbound.ts';
import type { PeerAddress } from './peer-url.ts';
import { decodeSnapshotResult, encodeSnapshotHead } from './snapshot-receiver.ts';

/** Streams one snapshot over a connection of its own. `send` settles when the receiver reports the result. */
export class SnapshotUpload {
  readonly #env: PeerEnv;
  readonly #to: NodeId;
  readonly #name: string;
  readonly #message: SnapshotMessage;
  #link: FramedSocket | undefined;
  #stall: Timer | undefined;
  /** The receiver sends two frames: the handshake response, and the result, which may come at any time. */
  readonly #frames: PeerFrame[] = [];
  #failure: Error | undefined;
  /** Makes `#until` look again. */
  #wake = (): void => {};

  constructor(env: PeerEnv, to: NodeId, message: SnapshotMessage, name: string) {
    this.#env = env;
    this.#to = to;
    this.#message = message;
    this.#name = name;
  }

  async send(address: PeerAddress | string): Promise<void> {
    const source = await this.#env.snapshots.openRead(this.#name);
    try {
      await this.#transfer(source, address);
    } finally {
      if (this.#stall) this.#env.clock.cancel(this.#stall);
      this.#link?.destroy();
      await source.close();
    }
  }

  abort(reason: string): void {
    this.#failure ??= new Error(reason);
    this.#wake();
  }

  async #transfer(source: SnapshotSource, address: PeerAddress | string): Promise<void> {
    if (this.#failure) throw this.#failure;
    const env = this.#env;
    this.#link = new FramedSocket(openSocket(address, env), env.clock, env.limits, {
      onFrame: (frame) => {
        this.#frames.push(frame);
        this.#wake();
      },
      onEnd: (end) => this.abort(`the connection ended: ${describeEnd(end)}`),
    });
    this.#progress();
    this.#link.write(helloTo(this.#to, 'snapshot', env));
    const answer = decodeAnswer(await this.#nextFrame());
    if (answer.type === 'refused') throw new Error(`refused: ${answer.refusal.reason}`);
    this.#link.trust();
    this.#link.write(encodeSnapshotHead({ name: this.#name, size: source.size, message: this.#message }));
    for (;;) {
      const chunk = await source.read(env.limits.snapshotChunkBytes);
      if (chunk.length === 0) break;
      await this.#write(this.#link, chunk);
    }
    this.#link.write(buildFrame(FRAME.snapshotEnd));
    const problem = decodeSnapshotResult(await this.#nextFrame());
    if (problem !== '') throw new Error(`the receiver refused the snapshot: ${problem}`);
  }

  async #write(link: FramedSocket, chunk: Uint8Array): Promise<void> {
    // A receiver that refuses also closes the connection, and its reason says more than that.
    this.#throwIfRefused();
    if (this.#failure) throw this.#failure;
    link.write(frameHead(FRAME.snapshotChunk, chunk));
    if (link.write(chunk)) return;
    let isDrained = false;
    link.onceDrained(() => {
      isDrained = true;
      this.#wake();
    });
    await this.#until(() => isDrained || this.#frames.length > 0);
    this.#throwIfRefused();
  }

  #throwIfRefused(): void {
    const [early] = this.#frames;
    if (early) throw new Error(`the receiver refused the snapshot: ${decodeSnapshotResult(early)}`);
  }

  async #nextFrame(): Promise<PeerFrame> {
    await this.#until(() => this.#frames.length > 0);
    return this.#frames.shift() as PeerFrame;
  }

  /** Waits for a step of the transfer. Throws if the connection ends or the transfer stalls first. */
  async #until(isDone: () => boolean): Promise<void> {
    while (!isDone()) {
      if (this.#failure) throw this.#failure;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
    this.#progress();
  }

  #progress(): void {
    const { clock, limits } = this.#env;
    if (this.#stall) clock.cancel(this.#stall);
    this.#stall = clock.schedule(limits.snapshotStallMs, () => this.abort('no progress'));
  }
}
