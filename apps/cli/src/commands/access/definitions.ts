import { FORMATS } from '../../flags/globals.ts';
import { type VerbGroup, verb } from '../../parser/command.ts';
import { ACCESS_FLAGS } from './flags.ts';

export const ACCESS: VerbGroup = {
  name: 'access',
  summary: 'Who may do what, declared in one file',
  children: [
    verb({
      name: 'apply',
      summary: 'Makes users, roles and OIDC issuers what a file declares',
      usage: 'FILE',
      description:
        'The file is YAML or JSON, and - reads standard input. For example: ' +
        '{services: {orders: {calls: [payments], config: [orders]}}, users: {ann: {role: operator}, ci: {publish: {staging: [orders]}}}}. ' +
        'What the former file declared and this one does not is removed. ' +
        'Nothing is written unless the whole file is valid, and only what differs is written.',
      flags: ACCESS_FLAGS,
      formats: FORMATS,
      run: async (call) => (await import('./apply.ts')).applyAccess(call),
    }),
  ],
};
