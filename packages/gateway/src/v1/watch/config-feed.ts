import type { Follower, Instruction, LayerSelection } from '@muster/configs';
import { KvError } from '@muster/contract';
import type { EtcdCallOptions } from '@muster/kv';
import type { V1Context } from '../context/context.ts';
import type { FeedSink } from './feed.ts';

type ConfigSink = Pick<FeedSink, 'hasRoom' | 'subscribed' | 'progress' | 'end'> & {
  config(instruction: Instruction): void;
};

/** Stands in for a `Feed` to send the promoted value of configurations over HTTP. It is no caller of any service. */
export class HttpConfigFeed {
  readonly mayHaveView = false;
  readonly #follower: Follower;
  readonly #sink: ConfigSink;
  /** The revision of the last frame. */
  #revision: number | undefined;

  constructor(context: V1Context, selection: LayerSelection, call: EtcdCallOptions, sink: ConfigSink) {
    this.#sink = sink;
    // The stream outlives its request, whose caller ends with the response's head.
    const { caller: _, ...lasting } = call;
    this.#follower = context.configs.following.follow(selection, {
      call: () => lasting,
      hasRoom: () => sink.hasRoom,
      tell: (instruction) => this.#tell(instruction),
      end: (error) => sink.end(error),
    });
  }

  start(): void {
    this.#follower.start().catch((error) => this.#sink.end(KvError.from(error)));
  }

  pump(): void {
    this.#follower.pump();
  }

  async isDenied(): Promise<boolean> {
    return false;
  }

  /** The bookmark only shows that the stream is alive. */
  requestProgress(): void {
    if (this.#revision !== undefined) this.#sink.progress(this.#revision);
  }

  close(): void {
    this.#follower.close('left');
  }

  #tell(instruction: Instruction): void {
    if (this.#revision === undefined) this.#sink.subscribed('snapshot', instruction.revision);
    this.#revision = instruction.revision;
    this.#sink.config(instruction);
  }
}
