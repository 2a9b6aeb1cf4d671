import { ROOT, unless } from '@muster/contract';
import { verb } from '../../parser/command.ts';
import { doneView, headerFields, responseMessage } from '../../print/header.ts';
import { badArgs } from '../../process/failure.ts';

export const AUTH_VERBS = [
  verb({
    name: 'disable',
    summary: 'Disables authentication',
    async run(call) {
      if (call.args.length > 0) throw badArgs('auth disable command does not accept any arguments');
      const result = await call.send((api, options) => api.authDisable(options));
      return doneView('Authentication Disabled\n', 'AuthDisableResponse', result);
    },
  }),
  verb({
    name: 'enable',
    summary: 'Enables authentication',
    /** Grants the root role to the root user first, if that is missing. */
    async run(call) {
      if (call.args.length > 0) throw badArgs('auth enable command does not accept any arguments');
      const { api, options } = await call.connect();
      const enable = () => api.authEnable(options(call.signal));
      let result = await unless('ROOT_ROLE_MISSING', enable());
      if (!result) {
        await unless('ROLE_EXISTS', api.roleAdd({ name: ROOT }, options(call.signal)));
        await api.userGrantRole({ user: ROOT, role: ROOT }, options(call.signal));
        result = await enable();
      }
      return doneView('Authentication Enabled\n', 'AuthEnableResponse', result);
    },
  }),
  verb({
    name: 'status',
    summary: 'Returns authentication status',
    async run(call) {
      if (call.args.length > 0) throw badArgs('auth status command does not accept any arguments');
      const { header, enabled, authRevision } = await call.send((api, options) => api.authStatus(options));
      return {
        simple: () => [`Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`],
        fields: () => [headerFields(header), `"Enabled" : ${enabled}\n"AuthRevision" : ${authRevision}\n`],
        message: () => responseMessage('AuthStatusResponse', header, { enabled, authRevision }),
      };
    },
  }),
];
