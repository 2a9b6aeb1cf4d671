/** Writes the JSON Schema of `muster.yaml`, for editors. `musterd up` checks the file with the same table of fields. */
import { CONFIG_MEMBERS, FOLDER_FIELDS } from '../apps/musterd/src/definition/configs.ts';
import { CONDITIONS } from '../apps/musterd/src/definition/dependencies.ts';
import { SERVICE_FIELDS } from '../apps/musterd/src/definition/fields.ts';
import { HEALTHCHECK_MEMBERS } from '../apps/musterd/src/definition/healthcheck.ts';
import { ENV_FILE_MEMBERS } from '../apps/musterd/src/definition/variables.ts';
import { ORIGIN_FIELDS } from '../apps/musterd/src/proxy/options.ts';
import { CHECK_MEMBERS } from '../packages/contract/src/gen/names.ts';
import type { Fields, InstanceField } from '../packages/services/src/instance/instance-schema.ts';

const SCALAR = ['string', 'number', 'boolean'];
const LIST = { type: ['array', 'string'], items: { type: SCALAR } };
/** Any value may be a text with a variable. */
const SHAPES: Record<InstanceField['type'], object> = {
  text: { type: SCALAR },
  number: { type: ['number', 'string'] },
  boolean: { type: ['boolean', 'string'] },
  list: LIST,
  words: LIST,
  map: { type: ['object', 'array', 'string'], additionalProperties: { type: [...SCALAR, 'null'] } },
  check: { type: ['object', 'string'], propertyNames: { enum: CHECK_MEMBERS } },
};

/** These fields have members of their own. */
const NESTED_SHAPES: Record<string, object> = {
  depends_on: {
    ...LIST,
    type: ['object', 'array', 'string'],
    additionalProperties: {
      type: 'object',
      properties: { condition: { enum: CONDITIONS }, required: SHAPES.boolean, restart: SHAPES.boolean },
    },
  },
  env_file: {
    ...LIST,
    items: {
      type: ['string', 'object'],
      required: ['path'],
      properties: Object.fromEntries(ENV_FILE_MEMBERS.map((name) => [name, SHAPES.text])),
    },
  },
  configs: {
    ...LIST,
    items: {
      type: ['string', 'object', 'array'],
      required: ['source'],
      properties: Object.fromEntries(
        CONFIG_MEMBERS.map((name) => [name, name === 'target' ? SHAPES.text : LIST]),
      ),
    },
  },
  healthcheck: {
    type: 'object',
    properties: Object.fromEntries(
      HEALTHCHECK_MEMBERS.map((name) => [name, name === 'test' ? LIST : SHAPES.text]),
    ),
  },
};

const closeObject = (required: string, properties: object) => ({
  type: 'object',
  required: [required],
  properties,
  patternProperties: { '^x-': {} },
  additionalProperties: false,
});

function describeFields(fields: Fields, shapes: Record<string, object> = {}): object {
  const entries = Object.entries(fields).map(([name, { type, help, expected }]) => [
    name,
    { description: `${help} It takes ${expected}.`, ...(shapes[name] ?? SHAPES[type]) },
  ]);
  return Object.fromEntries(entries);
}

export function formatApplicationSchema(): string {
  const services = {
    type: 'object',
    additionalProperties: closeObject('command', describeFields(SERVICE_FIELDS, NESTED_SHAPES)),
  };
  const head = {
    $schema: 'http://json-schema.org/draft-07/schema#',
    title: 'The services that musterd up runs',
  };
  const sections = { services, ...describeFields({ ...ORIGIN_FIELDS, ...FOLDER_FIELDS }) };
  return `${JSON.stringify({ ...head, ...closeObject('services', sections) }, null, 1)}\n`;
}
