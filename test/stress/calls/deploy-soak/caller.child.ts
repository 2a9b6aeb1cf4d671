/**
 * Sends POSTs, which nobody may repeat, to the URL of `web`, and GETs to the URL of `catalog` if it is given one. It prints each
 * failure, and the number of calls now and then. A user of the SDK also prints each change of the configuration that it uses.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { connect } from '@muster/sdk';
import { followSettings } from './settings.ts';

const CONCURRENCY = 2;
const PAUSE_MS = 50;
const [web = '', catalog] = process.argv.slice(2);
const muster = web.includes('.muster') ? connect() : undefined;
const send = muster?.fetch ?? fetch;
let calls = 0;

const settings = muster && (await followSettings(muster));
settings?.on('change', ({ value }) => console.log(`change ${value.change}`));

async function keepCalling(url: string, request: { method: string; body?: string }): Promise<never> {
  for (;;) {
    try {
      const response = await send(url, { ...request, signal: AbortSignal.timeout(30_000) });
      const text = await response.text();
      if (!response.ok) throw new Error(`${response.status} ${text}`);
    } catch (error) {
      console.log(`${request.method} failed: ${error} ${(error as Error).cause ?? ''}`.replaceAll('\n', ' '));
    }
    await sleep(PAUSE_MS);
    if (++calls % 20 === 0) console.log(`calls ${calls}`);
  }
}

for (let i = 0; i < CONCURRENCY; i++) {
  void keepCalling(web, { method: 'POST', body: 'order' });
  if (catalog) void keepCalling(catalog, { method: 'GET' });
}
