/** A program that calls a service: it keeps the instances in view, and prints the status of each change. */
import { connect } from '@muster/sdk';

const [service = '', clientName = ''] = process.argv.slice(2);
const muster = connect({ clientName });
const view = await muster.services.discover(service);
view.on('change', ({ changed }) => {
  for (const { after } of changed) console.log(after.status);
});
console.log('ready');
