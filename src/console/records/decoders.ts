/** Schemas that decode a topic's keys or values without a registry. They are stored in the browser. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { GivenSchema } from '../../http/api/records/shapes.ts';
import { api, path } from '../frame/api.ts';
import { ActionDialog } from '../parts/action.ts';
import { Choice, TextField } from '../parts/fields.ts';
import { cleanSchemaText, guessType } from '../schemas/schema-text.ts';
import { hasTexts, storedList } from '../topics/choices.ts';
import { TextFileField } from './file-text.ts';
import { isNumberFormat } from './number-formats.ts';
import { type PartName, partNames } from './record.ts';

/**
 * A schema that the user supplied for a topic's keys or values. `message` names the Protobuf message type, and is empty for the first one.
 */
interface Decoder {
  readonly topic: string;
  readonly part: PartName;
  readonly schema: string;
  readonly message: string;
}

const decoders = storedList<Decoder>('decoders', hasTexts('topic', 'part', 'schema', 'message'));

/** The `keySchema` and `valueSchema` fields of a search request. */
type GivenSchemas = { readonly [Part in PartName as `${Part}Schema`]?: GivenSchema };

function givenSchemas(chosen: readonly Decoder[]): GivenSchemas {
  const given = ({ schema, message }: Decoder) => ({
    type: guessType(schema) === 'PROTOBUF' ? 'PROTOBUF' : 'AVRO',
    schema,
    message: message || undefined,
  });
  return Object.fromEntries(chosen.map((each) => [`${each.part}Schema`, given(each)]));
}

/** The `keyFormat` and `valueFormat` fields of a search request. */
type Formats = { readonly [Part in PartName as `${Part}Format`]?: string | undefined };

/**
 * Returns the schemas that the user stored for the topic's keys and values, as fields for a search request. If `formats` says to read the
 * keys or the values as numbers, their schema is left out.
 */
export function decodersOf(topic: string, formats: Formats = {}): GivenSchemas {
  return givenSchemas(decoders.value.filter((each) => each.topic === topic && !isNumberFormat(formats[`${each.part}Format`] ?? '')));
}

export function ChooseDecoder({ topic }: { readonly topic: string }) {
  const [shown, show] = useState('value');
  const [drafts, setDrafts] = useState(() =>
    partNames.map(
      (part): Decoder =>
        decoders.value.find((each) => each.topic === topic && each.part === part) ?? { topic, part, schema: '', message: '' },
    ),
  );
  const { schema = '', message = '' } = drafts.find(({ part }) => part === shown) ?? {};
  const change = (fields: Partial<Decoder>) => setDrafts(drafts.map((each) => (each.part === shown ? { ...each, ...fields } : each)));
  const setSchema = (text: string) => change({ schema: cleanSchemaText(text) });
  const run = async () => {
    const chosen = drafts.filter((each) => each.schema.trim() !== '');
    // Try the schemas in a search first, so that one that the broker cannot parse is not saved.
    await api('POST', path`api/topics/${topic}/records/search`, { body: { limit: 1, ...givenSchemas(chosen) } });
    decoders.set([...decoders.value.filter((each) => each.topic !== topic), ...chosen]);
    return chosen.length === 0 ? `${topic} has no decoder.` : `This browser decodes ${topic} with your schema.`;
  };
  const hint = 'Paste an Avro schema or a .proto file. Leave it empty for no decoder.';
  return h(
    ActionDialog,
    { title: `Decoder for ${topic}`, isWide: true, verb: 'Save', command: undefined, run },
    h(
      'p',
      { class: 'muted' },
      'Use this for Avro or Protobuf records that do not refer to a schema in the registry. It is stored only in this browser.',
    ),
    h(Choice, { label: 'What to decode', value: shown, onChange: show, options: { value: 'Values', key: 'Keys' } }),
    h(TextField, { label: 'Schema', rows: 12, value: schema, onChange: setSchema, hint }),
    h(
      'div',
      { class: 'fields' },
      h(TextFileField, { label: 'From a file', onText: setSchema }),
      guessType(schema) === 'PROTOBUF' &&
        h(TextField, { label: 'Message', placeholder: 'The first', value: message, onChange: (name) => change({ message: name.trim() }) }),
    ),
  );
}
