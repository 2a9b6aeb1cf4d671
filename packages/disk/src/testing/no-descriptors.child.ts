/** Uses up all file descriptors, then calls the file system. In mode `freed` it releases them shortly after. */
import { closeSync, openSync } from 'node:fs';
import { errorCode } from '../fs/fs.ts';
import { nodeFs } from '../fs/node-fs.ts';

const [directory = '', mode = ''] = process.argv.slice(2);
const taken: number[] = [];
const takeAll = (): void => {
  try {
    for (;;) taken.push(openSync('/dev/null', 'r'));
  } catch (error) {
    if (errorCode(error) !== 'EMFILE') throw error;
  }
};
const free = (): void => {
  for (const fd of taken.splice(0)) closeSync(fd);
};

takeAll();
const said = (error?: Error): void => {
  free();
  process.stdout.write(`${errorCode(error) ?? 'done'}\n`);
};
nodeFs.syncDirectory(directory, said);
nodeFs.open(`${directory}/file`, 'createDurable', said);
// Their first attempts have failed by then.
if (mode === 'freed') setTimeout(free, 100);
