import { rawParam } from '../api/raw-names.ts';
import { href } from '../ui/location.ts';

export const keyHref = (key: string): string => href(['keys'], rawParam('key', key));
export const prefixHref = (prefix: string): string =>
  href(['keys'], prefix ? rawParam('prefix', prefix) : {});
export const lockHref = (name: string): string => href(['locks'], rawParam('name', name));
