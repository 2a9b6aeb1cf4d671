/** Loaded with `--import`, it turns a member or an SDK into an older release, which lacks the fields of an instance that the URL's query names. */
import { INSTANCE_FIELD_NAMES } from '../../../packages/contract/src/gen/names.ts';
import { INSTANCE_FIELDS } from '../../../packages/services/src/instance/instance-schema.ts';

for (const name of new URL(import.meta.url).searchParams.keys()) {
  Reflect.deleteProperty(INSTANCE_FIELDS, name);
  (INSTANCE_FIELD_NAMES as unknown as string[]).splice(INSTANCE_FIELD_NAMES.indexOf(name as never), 1);
}
