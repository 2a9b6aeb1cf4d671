import { bool, string } from '../../flags/flag.ts';
import { FORMATS } from '../../flags/globals.ts';
import { type Group, verb } from '../../parser/command.ts';

const LOADS = ['s', 'm', 'l', 'xl'] as const;
const CHECK_FLAGS = {
  'auto-compact': bool('Compact storage with last revision after test is finished'),
  'auto-defrag': bool('Defragment storage after test is finished'),
  load: string('The workload: s(small), m(medium), l(large), xl(xLarge)', 's', { choices: LOADS }),
};
export const PERF_FLAGS = {
  ...CHECK_FLAGS,
  prefix: string("The prefix for writing the performance check's keys", '/etcdctl-check-perf/'),
};
export const DATASCALE_FLAGS = {
  ...CHECK_FLAGS,
  prefix: string("The prefix for writing the datascale check's keys", '/etcdctl-check-datascale/'),
};

export const CHECK: Group = {
  name: 'check',
  summary: 'commands for checking properties of the etcd cluster',
  children: [
    verb({
      name: 'datascale',
      summary: 'Check the memory usage of holding data for different workloads on a given server endpoint.',
      usage: '[options]',
      flags: DATASCALE_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./datascale.ts')).checkDatascale(call),
    }),
    verb({
      name: 'perf',
      summary: 'Check the performance of the etcd cluster',
      usage: '[options]',
      flags: PERF_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./perf.ts')).checkPerf(call),
    }),
  ],
};
