/** Producing the records of a file. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { ProduceResponse } from '../../http/api/records/shapes.ts';
import { api, path } from '../frame/api.ts';
import { session } from '../frame/session.ts';
import { ActionDialog } from '../parts/action.ts';
import { curlLine } from '../parts/curl.ts';
import { CheckField, FileField, SelectField, TextField } from '../parts/fields.ts';
import { plural } from '../parts/format.ts';
import { inUtf8 } from './file-text.ts';

const LINES = 'application/x-ndjson';
const RAW = 'application/octet-stream';
const CSV = 'text/csv';

const kinds: Readonly<Record<string, { readonly name: string; readonly ending: RegExp; readonly hint: string }>> = {
  [LINES]: {
    name: 'JSON lines',
    ending: /\.(?:jsonl|ndjson)$/i,
    hint: 'Each line is a record, as in a download: {"key":"a","value":"b"}.',
  },
  'application/json': { name: 'JSON', ending: /\.json$/i, hint: 'A list of records: [{"key":"a","value":"b"}].' },
  [CSV]: { name: 'CSV', ending: /\.[ct]sv$/i, hint: 'Each row becomes a JSON value, with the field names from the first row.' },
  [RAW]: { name: 'One value', ending: /$/, hint: 'The whole file is the value of one record.' },
};

export function UploadFile({ topic }: { readonly topic: string }) {
  const [file, setFile] = useState<File>();
  const [type, setType] = useState(LINES);
  const [keyColumn, setKeyColumn] = useState('');
  const [hasSchema, setHasSchema] = useState(false);
  const pick = (picked: File) => {
    setFile(picked);
    setType(Object.keys(kinds).find((each) => kinds[each]?.ending.test(picked.name)) ?? RAW);
  };
  const to = path`api/topics/${topic}/records`;
  const query = { keyColumn: type === CSV ? keyColumn.trim() : undefined, valueSchema: hasSchema ? 'latest' : undefined };
  const run = async () => {
    const data = file === undefined || type === RAW ? (file ?? '') : await inUtf8(file);
    const { sent } = await api<ProduceResponse>('POST', to, { query, raw: { type, data } });
    return `Sent ${plural(sent, 'record')} to ${topic}.`;
  };
  const name = file?.name ?? 'FILE';
  const produce = { words: 'produce', args: [topic], options: { format: 'json', schema: query.valueSchema }, file: name };
  const command = type === LINES ? produce : curlLine(to, { query, file: { name, type } });
  const options = Object.fromEntries(Object.entries(kinds).map(([each, { name }]) => [each, name]));
  return h(
    ActionDialog,
    { title: `Upload to ${topic}`, verb: 'Send', command, run, disabled: file === undefined },
    h(FileField, { label: 'File', onChange: pick }),
    h(SelectField, { label: 'Read it as', value: type, onChange: setType, options, hint: kinds[type]?.hint }),
    type === CSV && h(TextField, { label: 'Column of the key', placeholder: 'No key', value: keyColumn, onChange: setKeyColumn }),
    session().hasRegistry &&
      h(CheckField, { label: `Encode values with the latest schema of ${topic}-value`, value: hasSchema, onChange: setHasSchema }),
  );
}
