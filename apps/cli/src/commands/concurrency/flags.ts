import { bool, int } from '../../flags/flag.ts';

export const LOCK_FLAGS = { ttl: int('timeout for session', 10) };

export const ELECT_FLAGS = { listen: bool('observation mode', false, { short: 'l' }) };
