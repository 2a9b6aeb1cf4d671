/**
 * Counts the marks that a process reaches and writes the counts into `MUSTER_MARKS` when it ends: `node --import` of this
 * file. Nothing in the packages knows of it.
 */
import { writeFileSync } from 'node:fs';
import { threadId } from 'node:worker_threads';
import { listenToMarks } from '@muster/base';

const directory = process.env.MUSTER_MARKS;

if (directory !== undefined) {
  const counts = new Map<string, number>();
  listenToMarks((name) => counts.set(name, (counts.get(name) ?? 0) + 1));
  process.on('exit', () => {
    if (counts.size === 0) return;
    const file = `${directory}/marks-${process.pid}-${threadId}.json`;
    writeFileSync(file, JSON.stringify(Object.fromEntries(counts)));
  });
}
