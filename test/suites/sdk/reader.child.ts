/** An instance that follows a configuration and prints each value. Its arguments are the configuration's name and its own id. */
import { connect } from '@muster/sdk';
import { z } from 'zod';

const [, , name = '', id] = process.argv;
const muster = connect(process.env.CACHE_FILE ? { cacheFile: process.env.CACHE_FILE } : {});
const config = await muster.config(name, z.object({ rate: z.number(), password: z.string().optional() }));
const show = () => console.log(`has ${JSON.stringify(config.value)}`);
config.on('change', show);
config.on('invalid', ({ message }) => console.log(`invalid: ${message}`));
process.on('SIGUSR2', () => process.exit());

if (id) await muster.services.register({ name, id, url: 'http://127.0.0.1:1/' });
show();
