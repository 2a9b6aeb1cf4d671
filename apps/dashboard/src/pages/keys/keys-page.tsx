import { rawOfParams } from '../../api/raw-names.ts';
import { route } from '../../ui/location.ts';
import { KeyPage } from './key-page.tsx';
import { TreePage } from './tree-page.tsx';
import './keys.css';

/** `#/keys?key=…` is a key, and `#/keys?prefix=…` a folder or the keys that begin alike. */
export function KeysPage() {
  const { query } = route.value;
  const key = rawOfParams(query, 'key');
  return key ? <KeyPage key={key} name={key} /> : <TreePage prefix={rawOfParams(query, 'prefix')} />;
}
