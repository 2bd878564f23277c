/** Producing the records of a file. */
import { Fragment, h } from 'preact';
import { useRef, useState } from 'preact/hooks';
import type { ProduceResponse } from '../../http/api/records/shapes.ts';
import { ApiError, api, path } from '../frame/api.ts';
import { useLoad } from '../frame/load.ts';
import { ActionDialog } from '../parts/action.ts';
import { curlLine } from '../parts/curl.ts';
import { CheckField, Choice, FileField, SelectField, TextField } from '../parts/fields.ts';
import { plural } from '../parts/format.ts';
import { Notice } from '../parts/states.ts';
import { fetchTopicSchemas, type Version } from '../schemas/registry.ts';
import { CSV, type FileKind, JSON_LIST, kindOf, LINES, RAW } from './file-kind.ts';
import { inUtf8 } from './file-text.ts';
import { isNumberFormat, numberFormats } from './number-formats.ts';

const SAMPLE_BYTES = 2 * 1024 * 1024;

const types = { [LINES]: 'JSON lines', [JSON_LIST]: 'JSON', [CSV]: 'CSV', [RAW]: 'One value' };
const hints: Readonly<Record<string, string>> = {
  [CSV]: 'Each row becomes a value, with the field names from the first row.',
  [RAW]: 'The whole file is the value of one record.',
  download: 'This is a download, so each row keeps its key, value and headers.',
  records: 'A record has a value, and may have a key and headers: {"key":"a","value":"b"}.',
  events: 'The whole event is the value of a record: {"id":7,"total":3}.',
};
const marks = { '': 'As the numbers show', point: 'Point: 1,234.50', comma: 'Comma: 1.234,50' };
const forms = { readable: 'Readable: bytes in base64', standard: 'Standard: a character for each byte' };

/** The fields of the form that uploads a file as records. */
interface Choices {
  /** The file's media type. */
  readonly type: string;
  /** For a JSON file, `events` if each item is a record's value. Otherwise the items are whole records. */
  readonly items: string;
  /** True for a CSV download, whose rows have their own keys and values. */
  readonly isCsvDownload: boolean;
  readonly keyColumn: string;
  /** How keys are encoded: empty for text or JSON, `schema` for the topic's latest key schema, or a number format such as `int64`. */
  readonly keyFormat: string;
  readonly skipLines: string;
  readonly decimalMark: string;
  readonly hasSchema: boolean;
  readonly message: string;
  readonly form: string;
}

/** The registered schemas of the topic's keys and values. A part without a schema is undefined. */
type Schemas = Readonly<Record<'key' | 'value', Version | undefined>>;

interface FieldsProps {
  readonly choices: Choices;
  readonly schemas: Schemas | undefined;
  readonly change: (changes: Partial<Choices>) => void;
}

const isJsonType = (type: string) => type === LINES || type === JSON_LIST;
const hasEvents = ({ type, items }: Choices) => isJsonType(type) && items === 'events';

function choicesOf(kind: FileKind | undefined, schemas: Schemas | undefined, chosen: Partial<Choices>): Choices {
  const { type = kind?.type ?? LINES, items = kind?.content === 'events' ? 'events' : 'records' } = chosen;
  const isCsvDownload = type === CSV && kind?.content === 'download';
  const isPlain = type === CSV ? !isCsvDownload : isJsonType(type) && items === 'events';
  return {
    type,
    items,
    isCsvDownload,
    keyColumn: '',
    skipLines: '',
    decimalMark: '',
    message: '',
    form: 'readable',
    keyFormat: isPlain && schemas?.key !== undefined ? 'schema' : '',
    // Use the topic's schema by default, because plain JSON would break its consumers.
    hasSchema: isPlain && schemas?.value !== undefined,
    ...chosen,
  };
}

const hasKeyColumn = (choices: Choices) => (choices.type === CSV && !choices.isCsvDownload) || hasEvents(choices);
const keyColumnOf = (choices: Choices) => (hasKeyColumn(choices) && choices.keyColumn.trim()) || undefined;
const hasKeys = (choices: Choices) => keyColumnOf(choices) !== undefined || (isJsonType(choices.type) && !hasEvents(choices));

function queryOf(choices: Choices) {
  const { type, skipLines, decimalMark, hasSchema, message, form } = choices;
  const keyFormat = hasKeys(choices) ? choices.keyFormat : '';
  return {
    values: hasEvents(choices) ? 'true' : undefined,
    keyColumn: keyColumnOf(choices),
    keyFormat: isNumberFormat(keyFormat) ? keyFormat : undefined,
    keySchema: keyFormat === 'schema' ? 'latest' : undefined,
    valueSchema: hasSchema ? 'latest' : undefined,
    valueMessage: (hasSchema && message.trim()) || undefined,
    form: hasSchema || keyFormat === 'schema' ? form : undefined,
    ...(type === CSV && { skipLines: skipLines || undefined, decimalMark: decimalMark || undefined }),
  };
}

function commandOf(topic: string, name: string, choices: Choices) {
  const query = queryOf(choices);
  if (choices.type !== LINES || query.values || query.keyFormat)
    return curlLine(path`api/topics/${topic}/records`, { query, file: { name, type: choices.type } });
  const options = {
    format: 'json',
    'key-schema': query.keySchema,
    schema: query.valueSchema,
    message: query.valueMessage,
    form: query.form,
  };
  return { words: 'produce', args: [topic], options, file: name };
}

export function UploadFile({ topic }: { readonly topic: string }) {
  const [picked, setPicked] = useState<{ readonly file: File; readonly kind?: FileKind }>();
  const [chosen, setChosen] = useState<Partial<Choices>>({});
  // Set once a try has stored records, or may have, because another try would store those again.
  const [repeats, setRepeats] = useState<'unconfirmed' | 'confirmed'>();
  const latest = useRef<File | undefined>(undefined);
  const { data: schemas, error } = useLoad((signal) => fetchTopicSchemas(topic, signal), [topic]);
  const { file, kind } = picked ?? {};
  const choices = choicesOf(kind, schemas, chosen);
  const { type, items, isCsvDownload } = choices;
  const change = (changes: Partial<Choices>) => setChosen((before) => ({ ...before, ...changes }));
  const pick = async (next: File) => {
    latest.current = next;
    setPicked({ file: next });
    setChosen(({ type: _type, items: _items, ...kept }) => kept);
    // Ignore a read error here, because the same error is reported when the file is sent.
    const start = await inUtf8(next.slice(0, SAMPLE_BYTES))
      .then((sample) => sample.text())
      .catch(() => '');
    if (latest.current === next) setPicked({ file: next, kind: kindOf(next.name, start) });
  };
  const run = async () => {
    const data = file === undefined || type === RAW ? (file ?? '') : await inUtf8(file);
    const options = { query: queryOf(choices), raw: { type, data } };
    const to = path`api/topics/${topic}/records`;
    // The broker checks a long file only as it sends it, unless it is asked to check first.
    if (type === LINES || type === CSV)
      await api('POST', to, { ...options, query: { ...options.query, validateOnly: true } }).catch((error: unknown) => {
        throw error instanceof ApiError && error.isUnanswered ? new Error(`${error.message} Nothing was sent.`) : error;
      });
    const { sent, notice } = await api<ProduceResponse>('POST', to, options).catch((error: unknown) => {
      if (error instanceof ApiError && error.mayHaveChanged) setRepeats('unconfirmed');
      throw error;
    });
    if (notice !== undefined) throw new Error(`Nothing was sent. ${notice}`);
    return `Sent ${plural(sent, 'record')} to ${topic}.`;
  };
  const command = commandOf(topic, file?.name ?? 'FILE', choices);
  const label = type === LINES ? 'Each line is' : 'Each item is';
  const disabled = kind === undefined || (schemas ?? error) === undefined || repeats === 'unconfirmed';
  const hint = hints[isCsvDownload ? 'download' : type];
  return h(
    ActionDialog,
    { title: `Upload to ${topic}`, verb: 'Send', command, run, disabled, unanswered: 'Some or all of the records may be stored.' },
    h(FileField, { label: 'File', onChange: pick }),
    h(SelectField, { label: 'Read it as', value: type, onChange: (next) => change({ type: next }), options: types, hint }),
    isJsonType(type) && [
      h(Choice, {
        label,
        value: items,
        onChange: (next) => change({ items: next }),
        options: { records: 'Records', events: 'Plain events' },
      }),
      h('small', null, hints[items]),
      kind?.content === 'either' && h(Notice, null, 'This file could hold records or plain events. Check the choice above.'),
    ],
    type !== RAW && h(KeyFields, { choices, schemas, change }),
    type === CSV && h(CsvFields, { choices, schemas, change }),
    h(SchemaFields, { choices, schemas, change }),
    repeats !== undefined &&
      h(CheckField, {
        label: 'Send the whole file, although the last try may have stored some of its records',
        value: repeats === 'confirmed',
        onChange: (is) => setRepeats(is ? 'confirmed' : 'unconfirmed'),
      }),
  );
}

function KeyFields({ choices, schemas, change }: FieldsProps) {
  const options = { '': 'Text or JSON', ...(schemas?.key && { schema: 'Latest schema' }), ...numberFormats };
  const label = choices.type === CSV ? 'Column of the key' : 'Field of the key';
  return h(
    'div',
    { class: 'fields' },
    hasKeyColumn(choices) &&
      h(TextField, { label, placeholder: 'No key', value: choices.keyColumn, onChange: (keyColumn) => change({ keyColumn }) }),
    hasKeys(choices) &&
      h(SelectField, { label: 'Format of the key', value: choices.keyFormat, options, onChange: (keyFormat) => change({ keyFormat }) }),
  );
}

function CsvFields({ choices, change }: FieldsProps) {
  const skipped = {
    label: 'Lines to skip',
    type: 'number',
    min: 0,
    placeholder: '0',
    hint: 'Above the column names (skipLines).',
  } as const;
  return h(
    'div',
    { class: 'fields' },
    h(TextField, { ...skipped, value: choices.skipLines, onChange: (skipLines) => change({ skipLines }) }),
    h(SelectField, {
      label: 'Decimal mark',
      hint: 'Before the fraction (decimalMark).',
      value: choices.decimalMark,
      options: marks,
      onChange: (decimalMark) => change({ decimalMark }),
    }),
  );
}

function SchemaFields({ choices, schemas, change }: FieldsProps) {
  const schema = schemas?.value;
  const { hasSchema, message, form } = choices;
  return h(
    Fragment,
    null,
    schema &&
      h(CheckField, {
        label: `Encode values with the latest schema of ${schema.subject}`,
        value: hasSchema,
        onChange: (is) => change({ hasSchema: is }),
      }),
    hasSchema &&
      schema?.schemaType === 'PROTOBUF' &&
      h(TextField, { label: 'Protobuf message', placeholder: 'The first', value: message, onChange: (next) => change({ message: next }) }),
    queryOf(choices).form !== undefined &&
      h(SelectField, { label: 'Form of the values', value: form, options: forms, onChange: (next) => change({ form: next }) }),
  );
}
