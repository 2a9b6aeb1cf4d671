import { isConfigName, isNamespace } from '@muster/contract';
import { useState } from 'preact/hooks';
import { Dialog, Field } from '../../ui/dialog.tsx';
import { configHref, namespace } from '../../ui/location.ts';
import { Notice } from '../../ui/states.tsx';
import { mayPublish, nameLayer } from './layer.ts';

export const NAME_RULE =
  'A name has no @ and no spaces, and slashes only between its parts, as in orders or shop/limits.';
const NAMESPACE_RULE = 'A namespace has lowercase letters, digits and hyphens, as in staging.';

type Props = {
  /** The configuration that gets a further layer. Without it, the dialog asks for a name too. */
  readonly name?: string;
  readonly onClose: () => void;
};

/** The text is typed on the layer's own page, which knows the versions that it may already have. */
export function NewLayer({ name, onClose }: Props) {
  const [refusal, setRefusal] = useState<string>();
  const submit = (form: HTMLFormElement) => {
    const read = (field: string) => String(new FormData(form).get(field)).trim();
    const layer = { name: name ?? read('name'), ns: read('ns') };
    if (!isConfigName(layer.name)) return setRefusal(NAME_RULE);
    if (!isNamespace(layer.ns)) return setRefusal(NAMESPACE_RULE);
    if (!mayPublish(layer)) return setRefusal(`You may not publish ${nameLayer(layer)}.`);

    location.assign(configHref(layer, { edit: 1 }));
    onClose();
  };

  const typed = { autocomplete: 'off', autocapitalize: 'none', spellcheck: false, required: true } as const;
  return (
    <Dialog title={name ? 'New layer' : 'New configuration'} onSubmit={submit} onClose={onClose}>
      {name === undefined && <Field label="Name" name="name" {...typed} />}
      <Field label="Namespace" name="ns" defaultValue={name ? '' : namespace.value} {...typed} />
      {refusal && <Notice tone="bad">{refusal}</Notice>}
      <footer>
        <button type="submit" class="primary">
          Continue
        </button>
        <button type="button" onClick={onClose}>
          Cancel
        </button>
      </footer>
    </Dialog>
  );
}
