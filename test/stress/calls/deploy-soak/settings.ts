/** The configuration that the instances of `web` and the SDK's callers follow. */
import type { Client } from '@muster/sdk';
import { z } from 'zod';

export const SETTINGS = { name: 'soak' };

const schema = z.object({ change: z.number(), delayMs: z.number().min(0) });

export const followSettings = (muster: Client) =>
  muster.config(SETTINGS.name, schema.default({ change: 0, delayMs: 200 }));
