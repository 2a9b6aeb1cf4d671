export { escapeAsUtf16, extendPath, quote } from '@muster/contract';
