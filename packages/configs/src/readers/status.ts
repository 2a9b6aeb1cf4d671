/** Turns what the servers know about readers into what people are shown. */
import type { ConfigReader, ReaderCounts } from '@muster/contract';
import type { Summary } from '../progress/progress.ts';
import type { LayerId } from '../store/layer-id.ts';
import type { AnswerState, ReaderFacts, ReaderList } from './facts.ts';

type ReaderStatus = ConfigReader['state'];

const ATTENTION_MAX = 20;
/** The statuses that need attention, the most urgent first. */
const TROUBLES: readonly ReaderStatus[] = ['refused', 'ahead', 'silent', 'behind'];
const RECONNECTING = 'readers that may still be reconnecting';

const STATUS_BY_ANSWER: Record<AnswerState | 'ahead', ReaderStatus> = {
  pending: 'behind',
  checking: 'checking',
  accepted: 'accepted',
  refused: 'refused',
  taking: 'taking',
  taken: 'taken',
  failed: 'refused',
  ahead: 'ahead',
};

export const hasLeft = ({ presence }: ReaderFacts) => presence === 'left';

/** Returns whether the open change alters a reader's value. */
export const isConcerned = (reader: ReaderFacts) =>
  !hasLeft(reader) && reader.proposed !== undefined && reader.proposed !== 'same';

/** Returns a reader's answer to the open change if it is asked, and otherwise its answer for the value that it is to use. */
export function findAnswer({ proposed, current }: ReaderFacts): AnswerState | 'ahead' {
  return proposed === undefined || proposed === 'same' || proposed === 'busy' ? current : proposed;
}

function findStatus(reader: ReaderFacts): ReaderStatus {
  const status = STATUS_BY_ANSWER[findAnswer(reader)];
  return reader.presence === 'lost' && status !== 'refused' ? 'silent' : status;
}

/** Counts the readers that have not left. */
export function countReaders(readers: readonly ReaderFacts[]): ReaderCounts {
  const counts = { total: 0, taken: 0, accepted: 0, refused: 0, silent: 0, behind: 0, ahead: 0 };
  for (const reader of readers) {
    if (hasLeft(reader)) continue;

    const status = findStatus(reader);
    counts.total++;
    if (status !== 'checking' && status !== 'taking') counts[status]++;
  }
  return counts;
}

/** Describes a reader, with its version of the first of `layers` that it uses. */
export function describeReader(reader: ReaderFacts, layers: readonly LayerId[]): ConfigReader {
  const { id, ns, lane, address, trial, reason } = reader;
  const [instance] = reader.instances;
  const state = findStatus(reader);
  const used = reader.layers.find((own) => layers.some((layer) => isSameLayer(layer, own)));

  return {
    id,
    ns,
    ...(lane !== undefined && { lane }),
    ...(instance && { service: instance.service, instance: instance.id }),
    ...(address !== undefined && { address }),
    state,
    ...(used && { version: used.version }),
    layers: [...reader.layers],
    ...(trial && { trial }),
    ...(reason !== undefined && { reason }),
  };
}

/** Sums up how the readers of a change stand while it goes on. */
export function summarize(readerList: ReaderList, layers: readonly LayerId[]): Summary {
  const readers = readerList.readers.filter((reader) => !hasLeft(reader) && reader.proposed !== 'same');
  const troubled = TROUBLES.flatMap((trouble) => readers.filter((reader) => findStatus(reader) === trouble));
  const unknown = [...readerList.unknown, ...(readerList.isReconnecting ? [RECONNECTING] : [])];

  return {
    readers: countReaders(readers),
    attention: troubled.slice(0, ATTENTION_MAX).map((reader) => describeReader(reader, layers)),
    ...(unknown.length > 0 && { unknown }),
  };
}

/** Sums up how the readers stand when nobody waits for them any longer. Each has the value then, or needs attention. */
export function summarizeFinally(readerList: ReaderList, layers: readonly LayerId[]): Summary {
  return summarize({ ...readerList, readers: readerList.readers.map(toFinal) }, layers);
}

function toFinal(reader: ReaderFacts): ReaderFacts {
  const { current } = reader;
  // A reader that has confirmed the value has it, whatever has become of its connection.
  if (current === 'taken') return hasLeft(reader) ? reader : { ...reader, presence: 'connected' };

  const isUnfinished = current === 'checking' || current === 'accepted' || current === 'taking';
  return isUnfinished ? { ...reader, current: 'pending' } : reader;
}

function isSameLayer(a: LayerId, b: LayerId): boolean {
  return a.name === b.name && a.ns === b.ns && a.lane === b.lane;
}
