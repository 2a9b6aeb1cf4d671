/** Turns what the servers know about readers into what people are shown. */
import type { ConfigReader, ReaderCounts } from '@muster/contract';
import type { Summary } from '../progress/progress.ts';
import type { LayerId } from '../store/layer-id.ts';
import type { AnswerState, Census, ReaderFacts } from './facts.ts';

type Standing = ConfigReader['state'];

const ATTENTION_MAX = 20;
/** The standings that need attention, the most urgent first. */
const TROUBLES: readonly Standing[] = ['refused', 'ahead', 'silent', 'behind'];
const RECONNECTING = 'readers that may still be reconnecting';

const STANDING_BY_ANSWER: Record<AnswerState | 'ahead', Standing> = {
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

function findStanding(reader: ReaderFacts): Standing {
  const standing = STANDING_BY_ANSWER[findAnswer(reader)];
  return reader.presence === 'lost' && standing !== 'refused' ? 'silent' : standing;
}

/** Counts the readers that have not left. */
export function countReaders(readers: readonly ReaderFacts[]): ReaderCounts {
  const counts = { total: 0, taken: 0, accepted: 0, refused: 0, silent: 0, behind: 0, ahead: 0 };
  for (const reader of readers) {
    if (hasLeft(reader)) continue;

    const standing = findStanding(reader);
    counts.total++;
    if (standing !== 'checking' && standing !== 'taking') counts[standing]++;
  }
  return counts;
}

/** Describes a reader, with its version of the first of `layers` that it uses. */
export function describeReader(reader: ReaderFacts, layers: readonly LayerId[]): ConfigReader {
  const { id, ns, lane, address, trial, reason } = reader;
  const [instance] = reader.instances;
  const state = findStanding(reader);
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
export function summarize(census: Census, layers: readonly LayerId[]): Summary {
  const readers = census.readers.filter((reader) => !hasLeft(reader) && reader.proposed !== 'same');
  const troubled = TROUBLES.flatMap((trouble) =>
    readers.filter((reader) => findStanding(reader) === trouble),
  );
  const unknown = [...census.unknown, ...(census.isReconnecting ? [RECONNECTING] : [])];

  return {
    readers: countReaders(readers),
    attention: troubled.slice(0, ATTENTION_MAX).map((reader) => describeReader(reader, layers)),
    ...(unknown.length > 0 && { unknown }),
  };
}

/** Sums up how the readers stand when nobody waits for them any longer. Each has the value then, or needs attention. */
export function summarizeFinally(census: Census, layers: readonly LayerId[]): Summary {
  return summarize({ ...census, readers: census.readers.map(toFinal) }, layers);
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
