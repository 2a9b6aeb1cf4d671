/** Sends POSTs, which nobody may repeat, to a URL or a service's name. It prints each failure, and the number of calls now and then. */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';

const CONCURRENCY = 4;
const url = process.argv[2] as string;
const send = url.includes('.muster') ? connect().fetch : fetch;
let calls = 0;

async function keepCalling(): Promise<never> {
  for (;;) {
    try {
      const response = await send(url, {
        method: 'POST',
        body: 'order',
        signal: AbortSignal.timeout(30_000),
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
    } catch (error) {
      console.log(`failed ${error} ${(error as Error).cause ?? ''}`.replaceAll('\n', ' '));
      await sleep(100);
    }
    if (++calls % 100 === 0) console.log(`calls ${calls}`);
  }
}

for (let i = 0; i < CONCURRENCY; i++) void keepCalling();
