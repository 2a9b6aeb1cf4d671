/** Copies bytes between two sockets, and parts them at a drain. A peer gets a clean end only if nothing was withheld from it. */
import type { Socket } from 'node:net';
import { resetSocket } from '@muster/calls/finish';
import { type Activity, Conversation, isOwed, isQuiet, PAUSE_MS, refusesRequest } from './tcp-drain.ts';
import type { DrainNotice, Transfer, Transfers } from './transfers.ts';

/** Either direction may end while the other direction goes on. */
export class JoinedSockets implements Transfer {
  drainingInstance: DrainNotice | undefined;
  readonly #client: Socket;
  readonly #instance: Socket;
  readonly #conversation = new Conversation(performance.now());
  /** Whether bytes of the client have not reached the instance. */
  #hasRefused = false;
  /** Whether the instance was told of the end while it still had time to answer. */
  #wasToldBeforeCut = false;
  /** When the drain began, while there is one. */
  #drainingSinceMs: number | undefined;
  #timer: NodeJS.Timeout | undefined;

  constructor(client: Socket, instance: Socket, transfers: Transfers) {
    this.#client = client;
    this.#instance = instance;

    const leaveTransfers = transfers.add(this);
    const forget = () => {
      if (!client.destroyed || !instance.destroyed) return;
      leaveTransfers();
      this.#stopDraining();
    };
    whenClosed(client, () => passClose(client, instance));
    whenClosed(instance, () => this.#passInstanceClose());
    for (const socket of [client, instance]) whenClosed(socket, forget);

    client.on('drain', () => this.#conversation.restartSilence(performance.now()));
    read(client, instance, (chunk) => this.#passRequest(chunk));
    read(instance, client, (chunk) => this.#passAnswer(chunk));
    whenEnded(client, () => instance.end());
    whenEnded(instance, () => this.#passInstanceEnd());
  }

  get isOwed(): boolean {
    if (this.#client.writableLength > 0) return true;
    if (this.#client.writableFinished) return false;

    const activity = this.#describe();
    return isOwed(activity) || (this.#mayBePaused && !activity.marksEnds);
  }

  /** An idle instance closes its side when a drain has closed the other. One that does not may only pause within its answer. */
  get #mayBePaused(): boolean {
    if (!this.drainingInstance || !this.#isDraining) return false;
    return this.drainingInstance.isCut ? this.#wasToldBeforeCut : !this.#instance.readableEnded;
  }

  /** Begins the drain. The result calls it off, unless the instance has been told of the end already. */
  drain(): () => void {
    this.#drainingSinceMs ??= performance.now();
    // After a stall of this process, the bytes that have arrived meanwhile must be read before a silence is measured.
    this.#timer ??= setInterval(() => setImmediate(() => this.#endIfQuiet()), PAUSE_MS).unref();

    return () => {
      if (this.#instance.writable) this.#stopDraining();
    };
  }

  cut(): void {
    resetSocket(this.#client);
    // An instance that has been sent all of the client's bytes, and their end, must still get them.
    if (this.#instance.writableFinished) this.#instance.destroy();
    else resetSocket(this.#instance);
  }

  #stopDraining(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
    this.#drainingSinceMs = undefined;
  }

  #describe(): Activity {
    const nowMs = performance.now();
    if (this.#client.writableNeedDrain) this.#conversation.restartSilence(nowMs);
    return this.#conversation.describe(nowMs - (this.#drainingSinceMs ?? nowMs), nowMs);
  }

  get #isDraining(): boolean {
    return this.#drainingSinceMs !== undefined;
  }

  /** Only the direction towards the instance is closed, so all that the instance still sends reaches the client. */
  #endIfQuiet(): void {
    if (!this.#isDraining || !isQuiet(this.#describe())) return;

    this.#wasToldBeforeCut ||= !this.drainingInstance?.isCut;
    if (this.#hasRefused) this.#resetClientAfterAnswers();
    else this.#instance.end();
  }

  #passRequest(chunk: Buffer): boolean {
    if (this.#isDraining && refusesRequest(this.#describe())) this.#instance.end();
    if (!this.#instance.writable) {
      this.#refuse();
      return true;
    }

    this.#conversation.hearClient(performance.now());
    return this.#instance.write(chunk);
  }

  #refuse(): void {
    if (this.#hasRefused) return;
    this.#hasRefused = true;
    if (this.#instance.readableEnded) this.#resetClientAfterAnswers();
  }

  #passAnswer(chunk: Buffer): boolean {
    this.#conversation.hearInstance(chunk, performance.now());
    return this.#client.write(chunk);
  }

  #passInstanceEnd(): void {
    if (this.#isEndPremature()) this.#resetClientAfterAnswers();
    else this.#client.end();
  }

  /** The kernel closes the connections of a program that is killed as cleanly as the program itself would. */
  #isEndPremature(): boolean {
    if (this.#hasRefused) return true;
    if (this.drainingInstance?.isCut) return this.isOwed;
    return this.#isDraining && !this.#describe().isAnswered && !this.#client.readableEnded;
  }

  #passInstanceClose(): void {
    const isResetUnderWay = this.#instance.readableEnded && !this.#client.writableEnded;
    if (!isResetUnderWay) passClose(this.#instance, this.#client);
  }

  #resetClientAfterAnswers(): void {
    const client = this.#client;
    const reset = () => resetSocket(client);
    this.#stopDraining();

    if (client.writableEnded) client.end(reset);
    else client.write('', reset);
  }
}

/** `pass` returns whether `to` has room for more. */
function read(from: Socket, to: Socket, pass: (chunk: Buffer) => boolean): void {
  from.on('error', () => {});
  from.on('data', (chunk: Buffer) => pass(chunk) || from.pause());
  to.on('drain', () => from.resume());
  from.resume();
}

function whenEnded(socket: Socket, listener: () => void): void {
  if (socket.readableEnded) listener();
  else socket.once('end', listener);
}

function whenClosed(socket: Socket, listener: () => void): void {
  if (socket.destroyed) queueMicrotask(listener);
  else socket.once('close', listener);
}

function passClose(from: Socket, to: Socket): void {
  if (from.readableEnded) to.destroySoon();
  else if (from.errored) resetSocket(to);
  else to.destroy();
}
