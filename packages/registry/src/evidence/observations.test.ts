import assert from 'node:assert/strict';
import { test } from 'node:test';
import { getScheduler } from '@muster/admission';
import { utf8 } from '@muster/base';
import { ManualClock } from '@muster/base/testing';
import type { ReportRow, TrialFrame } from '@muster/contract';
import { addSides } from '@muster/verdicts';
import { PeerQueries } from '../store/peer-queries.ts';
import { TrafficTable } from '../traffic/traffic-table.ts';
import { Inquiry } from './inquiry.ts';
import { Observations } from './observations.ts';
import type { EvidenceQuestion, SourceFindings } from './question.ts';

const ORDERS = { ns: 'default', service: 'orders', step: '0' };
const CANARY: EvidenceQuestion = { ...ORDERS, id: 'canary', candidate: { version: '2' } };
const TRIAL: EvidenceQuestion = {
  ...ORDERS,
  id: 'trial',
  candidate: { instances: ['a'], versions: ['2'], isAlone: false, isTaking: false },
};
const TAKING = { ...TRIAL, candidate: { ...TRIAL.candidate, isTaking: true } } as EvidenceQuestion;
const ANNOUNCEMENT = { ...TAKING, isAnnouncement: true };
const FAILED = { service: 'orders', version: '2', calls: 9, errors: 9, statuses: { 500: 9 } };

function createServer() {
  const clock = new ManualClock();
  const table = new TrafficTable(clock, 1000);
  const frames: TrialFrame[] = [];
  const observations = new Observations(clock, table, (frame) => frames.push(frame));
  const report = (...rows: ReportRow[]) => table.add('default', 'web', rows, () => true);
  return { clock, table, frames, observations, report };
}

/** Returns the calls of the candidate, of its peers and of its past. */
function countCalls({ evidence, past }: SourceFindings) {
  const { candidate, control } = addSides(evidence.samples);
  return [candidate.calls, control.calls, addSides(past).control.calls];
}

test('a canary leaves out the calls to instances on trial, and what instances count themselves', () => {
  const { observations, report } = createServer();
  const canary = observations.observe(CANARY);
  const row = { ...FAILED, operation: 'GET /', random: true };

  report({ ...row, trial: 1, onTrial: true }, { ...row, instance: 'b', served: true });
  assert.deepEqual(countCalls(canary.report().calls), [0, 0, 0]);
  report(row);
  assert.deepEqual(countCalls(canary.report().calls), [9, 0, 0]);
});

test('a call that both its caller and its instance report counts once in each source', () => {
  const { observations, frames, report } = createServer();
  const trial = observations.observe(TRIAL);
  const row = { ...FAILED, trial: frames[0]?.since as number, onTrial: true };

  report({ ...row, instance: 'a' }, { ...row, operation: 'GET /' });
  report({ ...row, instance: 'a', operation: 'GET /', served: true, overlaps: true });
  const { calls, overlapping } = trial.report();
  assert.deepEqual([countCalls(calls), calls.totals.candidate.calls], [[9, 0, 0], 9]);
  assert.deepEqual([countCalls(overlapping), overlapping.totals.candidate.calls], [[9, 0, 0], 9]);
});

test("calls from before a trial are its past, but not the trial's own calls that a client brings from another server", () => {
  const { observations, report, table, clock } = createServer();
  const trial = observations.observe(ANNOUNCEMENT);

  const newcomer = { connectedAtMs: clock.wallMs() + 100, listInstances: () => [] };
  table.add('default', 'web', [{ ...FAILED, instance: 'a', trial: 0 }], () => true, undefined, newcomer);
  report({ ...FAILED, instance: 'a', trial: 1, onTrial: true });
  assert.deepEqual(countCalls(trial.report().calls), [0, 0, 0]);
  report({ ...FAILED, instance: 'a', trial: 0 });
  assert.deepEqual(countCalls(trial.report().calls), [0, 0, 9]);
});

test('a server that hears of a trial late, as after its restart, takes no calls for its past', () => {
  const { observations, report } = createServer();
  report({ ...FAILED, instance: 'a' });
  assert.deepEqual(countCalls(observations.observe(TAKING).report().calls), [0, 0, 0]);
});

test('calls to an instance that is still taking the value do not count as having tried it', () => {
  const { observations, frames, report } = createServer();
  observations.observe(TAKING);
  report({ ...FAILED, instance: 'a', trial: frames[0]?.since as number, onTrial: true });

  assert.equal(observations.observe(TRIAL).report().calls.totals.candidate.calls, 0);
});

test('a trial that nobody asks about ends, and its clients are told', () => {
  const { observations, frames, clock } = createServer();
  observations.observe(TRIAL);
  clock.advance(10_000);

  assert.deepEqual(
    frames.map(({ instances }) => instances),
    [['a'], []],
  );
  assert.equal(observations.find(TRIAL), undefined);
});

test('a server that misses an answer keeps its figures, and one that hangs makes them stale', async () => {
  const other = createServer();
  const observed = other.observations.observe(CANARY);
  other.report({ ...FAILED, operation: 'GET /', random: true });

  const { clock, observations } = createServer();
  const answers = [utf8(JSON.stringify([observed.report()])), undefined];
  const queryPeers = async () =>
    answers.length > 0 ? [{ server: 'b', answer: answers.shift() }] : new Promise<never>(() => {});
  const inquiry = new Inquiry(clock, observations, new PeerQueries(getScheduler(clock), queryPeers));
  const summarize = ({ findings, isStale }: Awaited<ReturnType<Inquiry['gather']>>) => [
    countCalls(findings.calls)[0],
    isStale,
  ];

  assert.deepEqual(summarize(await inquiry.gather(CANARY)), [9, false]);
  assert.deepEqual(summarize(await inquiry.gather(CANARY)), [9, false]);
  const hanging = inquiry.gather(CANARY);
  clock.advance(2000);
  assert.deepEqual(summarize(await hanging), [9, true]);
});
