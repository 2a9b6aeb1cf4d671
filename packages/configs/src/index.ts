export { ConfigMistake } from './values/mistake.ts';
