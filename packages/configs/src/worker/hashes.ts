/** The hashes that versions are stored with. */
import { createHash } from 'node:crypto';
import type { ConfigFormat } from '@muster/contract';
import { toCanonicalJson } from '../values/index.ts';

const hashText = (text: string): string => createHash('sha256').update(text).digest('base64url').slice(0, 22);

export const hashValue = (json: string): string => hashText(toCanonicalJson(json));

export const hashSource = (format: ConfigFormat, text: string): string => hashText(`${format}\n${text}`);
