import { KvError } from '@muster/contract';
import type { Run } from '../../parser/command.ts';
import { doneView, headerFields, responseMessage } from '../../print/header.ts';
import { badArgs, unless } from '../../process/failure.ts';

/** Grants the root role to the root user first, if that is missing. */
export const authEnable: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('auth enable command does not accept any arguments');
  const { api, options } = await call.connect();
  const enable = () => api.authEnable(options(call.signal));
  let result: Awaited<ReturnType<typeof enable>>;
  try {
    result = await enable();
  } catch (error) {
    if (!(error instanceof KvError) || error.code !== 'ROOT_ROLE_MISSING') throw error;
    await unless('ROLE_EXISTS', api.roleAdd({ name: 'root' }, options(call.signal)));
    await api.userGrantRole({ user: 'root', role: 'root' }, options(call.signal));
    result = await enable();
  }
  await call.printer.print(doneView('Authentication Enabled\n', 'AuthEnableResponse', result));
};

export const authDisable: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('auth disable command does not accept any arguments');
  const result = await call.send((api, options) => api.authDisable(options));
  await call.printer.print(doneView('Authentication Disabled\n', 'AuthDisableResponse', result));
};

export const authStatus: Run = async (call) => {
  if (call.args.length > 0) throw badArgs('auth status command does not accept any arguments');
  const { header, enabled, authRevision } = await call.send((api, options) => api.authStatus(options));
  await call.printer.print({
    simple: () => [`Authentication Status: ${enabled}\nAuthRevision: ${authRevision}\n`],
    fields: () => [headerFields(header), `"Enabled" : ${enabled}\n"AuthRevision" : ${authRevision}\n`],
    message: () => responseMessage('AuthStatusResponse', header, { enabled, authRevision }),
  });
};
