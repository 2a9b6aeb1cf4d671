import { dirname } from 'node:path';
import { ROOT, toRuleUser } from '@muster/contract';
import { readInput } from '../../process/input-file.ts';
import { parseAccessFile } from '../access/access-file.ts';
import { readState } from '../access/apply.ts';
import { planAccess } from '../access/plan.ts';
import { type DoctorCheck, findClient } from './survey.ts';

/** An installed cluster has these users before any file is applied. */
const FOUNDERS = [ROOT, 'admin'];

/** Compares the store with `--access-file`. A comparison that was asked for and cannot be made is an error. */
export const checkAccess: DoctorCheck = async (survey) => {
  const { flags, io, signal } = survey.call;
  const path = flags['access-file'];
  const client = findClient(survey);
  if (path === '' || !client) return [];
  const { text, name: source } = await readInput(path, io);
  const state = await readState(client, signal);
  const file = parseAccessFile(text, source, dirname(path));
  const root = [...file.services.keys()].find((name) => state.users.get(name)?.includes(ROOT));
  const revoke = `musterd ctl user revoke-role ${root} root`;
  if (root) return [{ problem: `The service ${root} may do everything.`, remedy: revoke }];
  const { steps, warnings, document } = planAccess(file, state);
  const ruleUsers = document.issuers.flatMap(({ rules }) => rules.map(toRuleUser));
  // A user whom no apply can remove counts as one that the file does not have.
  const feasible = steps.filter(({ result }) => result !== 'not removed');
  const planned = feasible.filter(({ kind }) => kind !== 'role').map(({ name }) => name);
  const known = new Set([...FOUNDERS, ...ruleUsers, ...planned]);
  const apply = `musterd ctl access apply ${path}`;
  const remarks = warnings
    .filter(({ kind }) => kind === 'extra-roles')
    .map(({ text }) => ({ problem: `${text}.`, remedy: 'Revoke that role.' }));
  for (const { kind, name, result } of feasible.filter((step) => step.result !== 'unchanged'))
    remarks.push({ problem: `The ${kind} ${name} must be ${result} to match ${source}.`, remedy: apply });
  for (const user of [...state.users.keys()].filter((name) => !known.has(name))) {
    const remedy = `Declare it there, or run: musterd ctl user delete ${user}`;
    remarks.push({ problem: `The user ${user} is not in ${source}.`, remedy });
  }
  return remarks;
};
