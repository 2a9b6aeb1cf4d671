/** What a tab keeps across a reload. It all belongs to the login, and is forgotten with it. */
import { baseUrl } from './endpoint.ts';

const NAMES = ['session', 'permissions', 'members'] as const;

type Name = (typeof NAMES)[number];

const toKey = (name: Name): string => `muster-${name} ${baseUrl}`;

export function readStored<T>(name: Name): T | undefined {
  return JSON.parse(sessionStorage.getItem(toKey(name)) ?? 'null') ?? undefined;
}

/** Without a stored session, nothing else is stored either. */
export function store(name: Name, value: object): void {
  if (name === 'session' || readStored('session')) sessionStorage.setItem(toKey(name), JSON.stringify(value));
}

export function clearStored(): void {
  for (const name of NAMES) sessionStorage.removeItem(toKey(name));
}
