import type { KnownInstance } from '../instance/instance.ts';

/** The names of one server register within this time of each other. */
const SIBLING_MS = 250;

/** Whether another instance at a suspect's address was registered so much later that it must be another server. */
export function isSuccessor(other: KnownInstance, suspect: KnownInstance): boolean {
  return Date.parse(other.registeredAt ?? '') - Date.parse(suspect.registeredAt ?? '') > SIBLING_MS;
}
