/** The subscriptions of one WebSocket to configurations. They have no cursor and no credit, so no bookmark waits for them. */
import { abortedWhen } from '@muster/admission';
import type { Departure, Follower, Instruction } from '@muster/configs';
import { type AnswerFrame, type ConfigSelection, DEFAULT_NAMESPACE, KvError } from '@muster/contract';
import { toProblem } from '../../http/problem-details.ts';
import { type Piece, sharedTextFrame } from '../../outbox/framing.ts';
import { encodeOnce } from './config-encoding.ts';
import type { SubscriptionAdmission } from './subscription-admission.ts';
import type { SessionHooks } from './ws-subscription.ts';

type ConfigSubscription = {
  readonly follower: Follower;
  /** It is equal for the subscriptions of one reader to one selection, and absent for a client that is no reader. */
  readonly readerKey: string | undefined;
  /** The client has got `subd`. */
  hasBegun: boolean;
};

/** The last frame of each instruction. Most readers use the same id, and their sockets then share one write buffer. */
const lastFrames = new WeakMap<Instruction, { readonly id: string; readonly frame: Piece }>();

export class ConfigSubscriptions {
  readonly #hooks: SessionHooks;
  readonly #admission: SubscriptionAdmission;
  /** A page never holds a change up, so it is no reader whatever it says. */
  readonly #isPage: boolean;
  readonly #byId = new Map<string, ConfigSubscription>();
  /** The ids of those that have found the socket full, in the order in which they get room. */
  readonly #waiting = new Set<string>();
  /** For each reader and selection, resolves when the latest subscription has begun or failed. */
  readonly #starting = new Map<string, Promise<void>>();
  /** How the socket has ended, for each reader and selection that had a subscription then. The others had left in order. */
  readonly #departures = new Map<string | undefined, Departure>();

  constructor(hooks: SessionHooks, admission: SubscriptionAdmission, isPage: boolean) {
    this.#isPage = isPage;
    this.#hooks = hooks;
    this.#admission = admission;
  }

  has(id: string): boolean {
    return this.#byId.has(id);
  }

  subscribe(id: string, selection: ConfigSelection): void {
    const { context, clientId, send } = this.#hooks;
    const { configsPerSocket } = context.limits;
    if (this.#byId.size >= configsPerSocket) {
      const detail = `the socket has ${configsPerSocket} subscriptions to configurations, which is the limit: close some, or use a second client`;
      return send({ t: 'end', id, problem: toProblem(new KvError('UNPROCESSABLE', { detail })) });
    }

    const subscription = this.#create(id, selection);
    this.#byId.set(id, subscription);

    const client = abortedWhen(clientId, () => this.#byId.get(id) !== subscription);
    const started = this.#admission
      .run(client, () => subscription.follower.start())
      .catch((error) => void (client.aborted || this.#end(id, KvError.from(error))));
    if (subscription.readerKey !== undefined) this.#noteStart(subscription.readerKey, started);
  }

  /** A reader that changes its instances subscribes again and then unsubscribes. It must not seem to have left in between. */
  unsubscribe(id: string): void {
    const { follower, readerKey = '' } = this.#byId.get(id) as ConfigSubscription;
    this.#forget(id);
    this.#hooks.send({ t: 'end', id });

    const leave = () => follower.close(this.#departures.get(readerKey) ?? 'left');
    const starting = follower.isListed ? this.#starting.get(readerKey) : undefined;
    if (starting) void starting.then(leave);
    else leave();
  }

  answer({ id, ...answer }: AnswerFrame): void {
    this.#byId.get(id)?.follower.answer(answer);
  }

  pump(): void {
    for (const id of this.#waiting) {
      if (!this.#hooks.outbox.hasRoom) return;
      this.#waiting.delete(id);
      this.#byId.get(id)?.follower.pump();
    }
  }

  close(departure: Departure): void {
    for (const { follower, readerKey } of this.#byId.values()) {
      this.#departures.set(readerKey, departure);
      follower.close(departure);
    }
    this.#byId.clear();
    this.#waiting.clear();
  }

  #create(
    id: string,
    { names, ns = DEFAULT_NAMESPACE, lane, format, tag, reader }: ConfigSelection,
  ): ConfigSubscription {
    const { context, call } = this.#hooks;
    const isOpen = () => this.#byId.get(id) === subscription;
    const claims = reader && { id: reader.id, instances: reader.instances ?? [], connection: this };

    const follower = context.configs.following.follow(
      { names, ns, lane, format, tag, reader: this.#isPage ? undefined : claims },
      {
        call,
        hasRoom: () => isOpen() && this.#findRoom(id),
        tell: (instruction) => isOpen() && this.#tell(id, subscription, instruction),
        end: (error) => isOpen() && this.#end(id, error),
      },
    );
    const readerKey = reader && `${reader.id} ${ns} ${lane} ${format} ${names.join(' ')}`;
    const subscription: ConfigSubscription = { follower, readerKey, hasBegun: false };
    return subscription;
  }

  #noteStart(readerKey: string, started: Promise<void>): void {
    this.#starting.set(readerKey, started);
    void started.then(() => this.#starting.get(readerKey) === started && this.#starting.delete(readerKey));
  }

  #findRoom(id: string): boolean {
    const { hasRoom } = this.#hooks.outbox;
    if (!hasRoom) this.#waiting.add(id);
    return hasRoom;
  }

  #tell(id: string, subscription: ConfigSubscription, instruction: Instruction): void {
    if (!subscription.hasBegun)
      this.#hooks.send({ t: 'subd', id, mode: 'snapshot', rev: instruction.revision });
    subscription.hasBegun = true;
    this.#hooks.outbox.push(toFrame(id, instruction));
  }

  #end(id: string, error: KvError): void {
    this.#byId.get(id)?.follower.close('dropped');
    this.#forget(id);
    if (error.code === 'FOREIGN_EPOCH') this.#hooks.onReplaced();
    else this.#hooks.send({ t: 'end', id, problem: toProblem(error) });
  }

  #forget(id: string): void {
    this.#byId.delete(id);
    this.#waiting.delete(id);
  }
}

function toFrame(id: string, instruction: Instruction): Piece {
  const last = lastFrames.get(instruction);
  if (last?.id === id) return last.frame;

  const members = encodeOnce(instruction, 'socket', (text) => Buffer.from(text));
  const frame = sharedTextFrame(`{"t":"config","id":${JSON.stringify(id)},`, members);
  lastFrames.set(instruction, { id, frame });
  return frame;
}
