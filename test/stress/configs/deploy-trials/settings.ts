/** The services of the fleet, and the configuration that each of them has under its own name. */
import { z } from 'zod';

export const SERVICES = Array.from({ length: 10 }, (_, at) => `shop${at}`);

/** What a valid value can do to the calls of an instance. */
export const HARMS = ['fails', 'fails-half', 'denies', 'fails-one-operation', 'hangs'] as const;

export const settingsSchema = z.object({ change: z.number(), harm: z.enum(HARMS).optional() });

export type Settings = z.infer<typeof settingsSchema>;

/** The calls to each service. */
export const CALLS_PER_SECOND = 40;

/** The services take these in turn. A `plain` client reports nothing, and goes round the instances as a load balancer does. */
const CALLERS = [['by name'], ['plain'], ['by name', 'plain']] as const;

export const listCallers = (service: string) =>
  CALLERS[SERVICES.indexOf(service) % CALLERS.length] as (typeof CALLERS)[number];
