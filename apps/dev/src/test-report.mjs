/**
 * An extra reporter for `node --test`. It writes a JSON line for each failed test and for each file's duration. The
 * usual reporter explains failures only at the end, which an aborted run never reaches.
 */
import { relative } from 'node:path';

const WHY_MAX = 300;

export default async function* testReport(events) {
  for await (const { type, data } of events) {
    const file = relative('.', data.file ?? '');
    if (type === 'test:summary' && file !== '') yield line({ file, ms: data.duration_ms });
    if (type !== 'test:fail' || data.details?.error?.failureType === 'subtestsFailed') continue;
    const { cause, message } = data.details?.error ?? {};
    const [why = ''] = String(cause?.message ?? message ?? '').split('\n');
    yield line({ file, failed: `${data.name}: ${why.slice(0, WHY_MAX)}` });
  }
}

const line = (entry) => `${JSON.stringify(entry)}\n`;
