/** This server's table of readers. Their answers stay in memory, and cost no entry in the log. */
import type { ClientId } from '@muster/admission';
import { type Clock, type Steps, waitAtMost } from '@muster/base';
import { CALLER_RETURN_MS, KvError } from '@muster/contract';
import {
  type Absence,
  Absences,
  AbsentMembers,
  describeUnknown,
  type PeerQueries,
  POLLING_MS,
} from '@muster/registry';
import { type LayerSelection, toLayerKey } from '../store/layer-id.ts';
import { assessReader, isRejection } from './desired-state.ts';
import type { ReaderFacts } from './facts.ts';
import { groupReaders, type Presence, type ReaderAssessment } from './groups.ts';
import type { RegisteredInstances } from './registered.ts';
import {
  listRows,
  mergeRows,
  type PeerQuestion,
  type ReaderListQuestion,
  type ReaderReport,
  type ReaderRowList,
  toPeerQuestion,
} from './reports.ts';
import type { ConfigSource } from './source.ts';
import type { ReaderTopic } from './subscription.ts';
import {
  type Departure,
  type ReaderClient,
  ReaderSubscription,
  type SubscriptionOptions,
} from './subscription.ts';
import { identifySelection } from './tag.ts';
import { type SubscriptionListener, Topic } from './topic.ts';

const READER_LIMITS = {
  /** The open subscriptions of one server. */
  subscriptions: 200_000,
  /** The readers that are remembered after their subscription has ended. The oldest are forgotten first. */
  absent: 50_000,
  /** The characters of all distinct merged values that are followed. */
  valueChars: 512 * 1024 * 1024,
} as const;

/** A rollout takes a trial reader that no server knows for one that has crashed, so it must see that one has left in order. */
const TRIAL_MEMORY_MS = 60_000;
/** An absent reader whose instance stays registered is remembered for this long. */
const INSTANCE_MEMORY_MS = 3_600_000;
/** A report waits this long for the revision. The server that has asked for the report waits longer. */
const CATCH_UP_MS = 300;
const NAMED_MAX = 5;

type ReadersOptions = {
  readonly clock: Clock;
  readonly source: ConfigSource;
  readonly peerQueries: Pick<PeerQueries, 'add'>;
  readonly registered: RegisteredInstances;
  /** Whether readers that no server knows may be about to connect. */
  isReconnecting(): boolean;
};

export class Readers {
  readonly #options: ReadersOptions;
  readonly #query;
  readonly #members: AbsentMembers;
  readonly #topics = new Map<string, ReaderTopic>();
  readonly #topicsByName = new Map<string, Set<ReaderTopic>>();
  /** The subscriptions of each reader to each selection, on its latest connection. */
  readonly #byReader = new Map<string, ReaderSubscription[]>();
  /** The readers whose subscriptions have ended. */
  readonly #absent: Absences<ReaderSubscription, Departure>;
  #open = 0;
  /** An estimate of the characters that the topics hold, with the number of topics that may be added before the next. */
  #usage = { chars: 0, topicsUntilCount: 0 };

  constructor(options: ReadersOptions) {
    this.#options = options;
    this.#absent = new Absences(options.clock, {
      memoryMs: INSTANCE_MEMORY_MS,
      countMax: READER_LIMITS.absent,
      onForget: (subscription) => this.#remove(subscription),
    });

    const report = (questions: readonly PeerQuestion[]) => this.#answerPeer(questions);
    this.#query = options.peerQueries.add({ name: 'configReaders', questionsMax: 8, report });

    const probe = toPeerQuestion({ layers: [], revision: 0 });
    this.#members = new AbsentMembers(options.clock, () => this.#query.ask(probe, { connection: this }));
  }

  close(): void {
    this.#members.close();
    for (const topic of this.#topics.values()) topic.close();
  }

  /** Ends the subscriptions to a name that has no layer. */
  endWaiting(name: string, error: KvError): void {
    for (const { subscriptions } of this.#topicsByName.get(name) ?? [])
      for (const { listener } of subscriptions) listener?.onError(error);
  }

  /** The caller must have checked that the client may read the value. Throws RATE_LIMITED if the table is full. */
  subscribe(
    selection: LayerSelection,
    options: SubscriptionOptions,
    listener: SubscriptionListener,
  ): ReaderSubscription {
    this.#absent.sweep();
    if (this.#open >= READER_LIMITS.subscriptions) {
      const detail = `this server has ${this.#open} subscriptions to configurations, which is the limit`;
      throw new KvError('RATE_LIMITED', { detail });
    }

    const topic = this.#topics.get(identifySelection(selection)) ?? this.#addTopic(selection);
    if (topic.isStale) topic.refresh();

    const subscription = new ReaderSubscription(topic, options, listener, this.#onClose);
    topic.subscriptions.add(subscription);
    this.#open++;
    if (subscription.reader) this.#enter(subscription);
    return subscription;
  }

  /** Lists the readers of some layers at all servers. */
  async gather(
    question: ReaderListQuestion,
    client: ClientId = { connection: this },
  ): Promise<ReaderRowList> {
    const [own, others] = await Promise.all([
      this.#report(question),
      this.#query.ask(toPeerQuestion(question), client) ?? [],
    ]);
    const answers = others?.map((answer) => ({ ...answer, report: answer.report ?? undefined }));
    const reports = [own, ...(answers ?? []).map(({ report }) => report)].flatMap((report) => report ?? []);

    const readers = mergeRows(reports.map((report) => listRows(report, question.layers)));

    this.#members.note(answers ?? []);
    const gone = (answers ?? []).map(({ server }) => server).filter((server) => this.#members.isGone(server));
    const present = answers?.filter(({ server }) => !gone.includes(server));
    const stranded = gone.length > 0 ? await this.#describeStranded(readers, gone) : [];

    return {
      readers,
      unknown: [
        ...(own ? [] : ['the clients of this server, which lags']),
        ...describeUnknown([], present),
        ...stranded,
      ],
      isReconnecting: reports.some((report) => report.isReconnecting),
      isUnwatched: reports.some((report) => report.isUnwatched),
    };
  }

  /** The readers of members that are gone have moved, unless an instance is missing whose service has other readers. */
  async #describeStranded(readers: readonly ReaderFacts[], gone: readonly string[]): Promise<string[]> {
    const others = await this.#options.registered.listOthers(readers);
    if (others?.length === 0) return [];

    const more = others && others.length > NAMED_MAX ? ` and ${others.length - NAMED_MAX} more` : '';
    const names = others?.slice(0, NAMED_MAX).join(', ') ?? 'instances';
    return [`${names}${more}, which may still be connected to ${gone.join(' or ')}`];
  }

  /** Counts the subscriptions of this server's connected readers, by how they stand with the value that they are to use. */
  countOwn(): Record<'taken' | 'behind' | 'refused' | 'ahead', number> {
    const counts = { taken: 0, behind: 0, refused: 0, ahead: 0 };
    const nowMs = this.#options.clock.nowMs();
    for (const { view, subscriptions } of this.#topics.values())
      for (const subscription of subscriptions) {
        const { reader, state } = subscription;
        const presence = this.#locate(subscription, nowMs);
        if (!view || !reader || (presence !== 'connected' && presence !== 'resting')) continue;

        const { current } = assessReader(view, state, reader.id, undefined);
        if (current === 'taken' || current === 'ahead') counts[current]++;
        else counts[isRejection(current) ? 'refused' : 'behind']++;
      }
    return counts;
  }

  /** Returns `undefined` for a subscription whose reader has since come by another connection. */
  #locate(subscription: ReaderSubscription, nowMs: number): Presence | undefined {
    return subscription.isSuperseded ? undefined : findPresence(this.#absent.get(subscription), nowMs);
  }

  #addTopic(selection: LayerSelection): ReaderTopic {
    this.#requireRoom();
    const { names, ns, lane, format } = selection;
    const topic = new Topic<ReaderSubscription>(this.#options.clock, this.#options.source, {
      names,
      ns,
      lane,
      format,
    });
    this.#topics.set(identifySelection(selection), topic);
    for (const name of names)
      this.#topicsByName.set(name, (this.#topicsByName.get(name) ?? new Set()).add(topic));
    return topic;
  }

  /** Counting takes a pass over all topics, so it is repeated only when their number has grown by a part. */
  #requireRoom(): void {
    const usage = this.#usage;
    if (usage.topicsUntilCount-- <= 0) {
      usage.chars = 0;
      for (const topic of this.#topics.values()) usage.chars += topic.chars;
      usage.topicsUntilCount = Math.min(this.#topics.size / 16, 256);
    }
    if (usage.chars < READER_LIMITS.valueChars) return;

    const detail =
      'the configurations that are followed at this server fill the memory for them: follow fewer';
    throw new KvError('RATE_LIMITED', { detail });
  }

  /** A reader's new subscription takes the place of those that have ended, and of those on an earlier connection. */
  #enter(subscription: ReaderSubscription): void {
    const key = identifyReader(subscription);
    const siblings = [subscription];
    for (const earlier of this.#byReader.get(key) ?? []) {
      if (this.#absent.has(earlier)) this.#remove(earlier);
      else if (earlier.reader?.connection === subscription.reader?.connection) siblings.push(earlier);
      else earlier.isSuperseded = true;
    }
    this.#byReader.set(key, siblings);
  }

  readonly #onClose = (subscription: ReaderSubscription, departure: Departure): void => {
    this.#open--;
    const siblings = subscription.reader && this.#byReader.get(identifyReader(subscription));
    const isLast = siblings?.length === 1 && siblings[0] === subscription;
    if (!isLast) return this.#remove(subscription);

    this.#absent.add(subscription, departure);
    this.#absent.sweep();
  };

  #remove(subscription: ReaderSubscription): void {
    const { topic, reader } = subscription;
    this.#absent.delete(subscription);
    if (reader) {
      const key = identifyReader(subscription);
      const siblings = this.#byReader.get(key)?.filter((other) => other !== subscription) ?? [];
      if (siblings.length > 0) this.#byReader.set(key, siblings);
      else this.#byReader.delete(key);
    }

    if (!topic.subscriptions.delete(subscription) || topic.subscriptions.size > 0) return;
    topic.close();
    this.#topics.delete(identifySelection(topic.selection));
    for (const name of topic.selection.names) {
      const topics = this.#topicsByName.get(name);
      if (topics?.delete(topic) && topics.size === 0) this.#topicsByName.delete(name);
    }
  }

  *#answerPeer(questions: readonly PeerQuestion[]): Steps<Promise<(ReaderReport | undefined)[]>> {
    yield;
    return Promise.all(questions.map((question) => this.#report(question)));
  }

  /** Resolves with `undefined` if this server cannot answer as of the revision in time. */
  async #report(question: PeerQuestion): Promise<ReaderReport | undefined> {
    const { clock, isReconnecting } = this.#options;
    const isFollowed =
      question.layers?.some(({ name }) => this.#topicsByName.has(name)) ?? this.#topics.size > 0;
    const endMs = clock.nowMs() + CATCH_UP_MS;
    const found = isFollowed ? waitAtMost(clock, CATCH_UP_MS, this.#findTopics(question)) : [];
    const topics = await Promise.resolve(found).catch(() => undefined);
    if (topics === undefined) return undefined;

    const merging = await this.#awaitViews(topics, endMs);
    if ([...merging].some(({ loading }) => !loading)) return undefined;

    const { rollout = '', isWatching } = question;
    if (isWatching) for (const topic of topics) topic.renewTrial(rollout);

    const nowMs = clock.nowMs();
    const locate = (subscription: ReaderSubscription) => this.#locate(subscription, nowMs);
    const shown = topics.filter(({ view }) => view);
    const groups = shown.flatMap((topic) =>
      groupReaders(
        topic,
        question.rollout,
        locate,
        merging.has(topic) ? this.#assessMerging(topic, rollout) : undefined,
      ),
    );
    const isUnwatched = topics.some(({ view }) => view?.lapsed.includes(rollout));
    return { groups, isReconnecting: isReconnecting() || shown.length < topics.length, isUnwatched };
  }

  /** Resolves with the topics whose views are still behind at `endMs`, or have failed to load. */
  async #awaitViews(topics: readonly ReaderTopic[], endMs: number): Promise<ReadonlySet<ReaderTopic>> {
    const { clock } = this.#options;
    for (const topic of topics) if (topic.isStale) topic.refresh();

    const behind = new Set(topics.filter(({ loading }) => loading));
    const catchUp = async (topic: ReaderTopic): Promise<void> => {
      const { changes } = topic;
      while (topic.reflectedChanges < changes && topic.loading) await topic.loading;
      if (topic.reflectedChanges >= changes) behind.delete(topic);
    };
    if (behind.size > 0)
      await waitAtMost(clock, endMs - clock.nowMs(), Promise.all([...behind].map(catchUp)));
    return behind;
  }

  /** Readers whose value is still being merged need time, like those that check it. As silent ones they would soon be passed over. */
  #assessMerging({ selection }: ReaderTopic, changeId: string): ReaderAssessment {
    const isOpen = this.#options.source.listOpenChanges(selection).some(({ id }) => id === changeId);
    return { current: 'taking', ...(isOpen && { proposed: 'checking' }) };
  }

  /** Finds the topics that read the layers, once they have reached the revision and have forgotten the readers that are gone. */
  async #findTopics({ layers, revision }: PeerQuestion): Promise<ReaderTopic[]> {
    await this.#options.source.reach(revision);

    const topics = new Set<ReaderTopic>(layers ? [] : this.#topics.values());
    for (const layer of layers ?? [])
      for (const topic of this.#topicsByName.get(layer.name) ?? [])
        if (topic.layers.has(toLayerKey(layer))) topics.add(topic);

    this.#absent.sweep();
    const absent = this.#absent.list().filter(([{ topic }]) => topics.has(topic));
    await Promise.all(absent.map(([subscription, absence]) => this.#forgetIfGone(subscription, absence)));
    return [...topics];
  }

  async #forgetIfGone(
    subscription: ReaderSubscription,
    { detail: departure, sinceMs }: Absence<Departure>,
  ): Promise<void> {
    const { clock, registered } = this.#options;
    const returnMs = CALLER_RETURN_MS + (departure === 'resting' ? POLLING_MS : 0);
    const hasLeftTrial = departure === 'left' && subscription.state.take?.tag.isTrial;
    const memoryMs = hasLeftTrial ? TRIAL_MEMORY_MS : returnMs;
    if (clock.nowMs() - sinceMs < memoryMs) return;

    const { ns, lane } = subscription.topic.selection;
    const { instances } = subscription.reader as ReaderClient;
    const found = await Promise.all(instances.map((instance) => registered.has({ ns, lane, ...instance })));
    if (!found.includes(true)) this.#remove(subscription);
  }
}

const identifyReader = ({ reader, topic }: ReaderSubscription) =>
  `${reader?.id} ${identifySelection(topic.selection)}\n${reader?.login}`;

function findPresence(absence: Absence<Departure> | undefined, nowMs: number): Presence {
  if (absence === undefined) return 'connected';

  const { detail: departure, sinceMs } = absence;
  if (departure === 'dropped') return 'lost';
  return departure === 'resting' && nowMs - sinceMs >= POLLING_MS ? 'lost' : departure;
}
