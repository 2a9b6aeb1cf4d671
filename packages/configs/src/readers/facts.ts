/** What a rollout needs to know about the readers of its layers. */
import type { ConfigLayer } from '@muster/contract';

/** What a reader has last said about one value. It is `pending` until it says anything. */
export type AnswerState = 'pending' | 'checking' | 'accepted' | 'refused' | 'taking' | 'taken' | 'failed';

/** One subscription of a reader to a list of configurations. */
export type ReaderFacts = {
  /** The reader's id. A process that follows two lists has two entries with one id. */
  readonly id: string;
  readonly ns: string;
  readonly lane?: string;
  /** The configurations that it follows. */
  readonly names: readonly string[];
  /** The layers of the value that it uses. */
  readonly layers: readonly ConfigLayer[];
  /** Its IP address. */
  readonly address?: string;
  /** The instances that its process has registered. */
  readonly instances: readonly { readonly service: string; readonly id: string }[];
  /** A reader is `lost` if its connection broke, and has `left` if it unsubscribed or closed in order. */
  readonly presence: 'connected' | 'lost' | 'left';
  /**
   * The registry has failed it, and it has said nothing since: its server has ended its subscription, or has taken back a value
   * whose trial nobody watched. Its silence then says nothing about a value.
   */
  readonly wasCutOff?: true;
  /** Its answer for the value that it is to use now, or `ahead` if it keeps a newer one. It is `taken` only while it uses that value. */
  readonly current: AnswerState | 'ahead';
  /** The value that it is to use now is on trial, in this change or in another. */
  readonly trial?: true;
  /**
   * Its answer for the value that it would have if the change were promoted now. It is `same` if that is the promoted value,
   * and `busy` while another change has its turn. It is absent unless the change is open.
   */
  readonly proposed?: AnswerState | 'same' | 'busy';
  /** Why it refused the proposed value or failed with it, or else the promoted value. */
  readonly reason?: string;
  /** The paths that its schema dropped from the last value that it accepted or took. */
  readonly ignored?: readonly string[];
  /** Its HTTP instance gets requests whose answers it cannot count. */
  readonly isUncounted?: true;
};

/** The reports of all servers, in which each subscription occurs once. */
export type ReaderList = {
  readonly readers: readonly ReaderFacts[];
  /** The servers that did not report, or had not yet seen the revision that was asked about. */
  readonly unknown: readonly string[];
  /** Whether readers that no server knows may be about to connect. */
  readonly isReconnecting: boolean;
  /** Some server has taken the change's value back from its readers, because nobody watches the trial. */
  readonly isUnwatched?: boolean;
};
