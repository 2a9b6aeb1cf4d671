/** Runs a program that keeps creating files in a temporary directory, and prints that directory's path once it has many. */
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';

const FILLS_DIRECTORY = 'for i in $(seq 100000); do : >$i || exit; [ $i = 200 ] && echo; done';

const cwd = temporaryDirectory('at-exit');
const writer = new Child('sh', ['-c', FILLS_DIRECTORY], { cwd });
await once(writer.process.stdout as Readable, 'data');
console.log(cwd);
