/**
 * Plays a long test, which has an open client and runs a program that keeps creating files in a temporary directory.
 * It prints that directory's path once the directory has many files.
 */
import { once } from 'node:events';
import type { Readable } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { temporaryDirectory } from './at-exit.ts';
import { Child } from './child.ts';

const FILLS_DIRECTORY = 'for i in $(seq 100000); do : >$i || exit; [ $i = 200 ] && echo; done';

const muster = connect({ endpoints: ['http://127.0.0.1:9'] });
const cwd = temporaryDirectory('at-exit');
const writer = new Child('sh', ['-c', FILLS_DIRECTORY], { cwd });
await once(writer.process.stdout as Readable, 'data');
console.log(cwd);
await sleep(30_000);
console.log('the test went on');
await muster.close();
