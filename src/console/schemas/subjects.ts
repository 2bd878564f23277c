/** The list of subjects. */
import { h } from 'preact';
import { printable } from '../../base/format-value.ts';
import { href, useParameter } from '../frame/address.ts';
import { useLoad } from '../frame/load.ts';
import { ifAllowed } from '../frame/rights.ts';
import { session } from '../frame/session.ts';
import { openDialog } from '../parts/dialog.ts';
import { CheckField } from '../parts/fields.ts';
import { time } from '../parts/format.ts';
import { Badge, Button, Card, Page } from '../parts/layout.ts';
import { Empty, loaded } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { RegisterSchema } from './register.ts';
import { listSubjects, type SubjectRow } from './registry.ts';
import { typeNames } from './schema-text.ts';
import { RegistrySettings } from './settings.ts';

const columns: readonly Column<SubjectRow>[] = [
  {
    title: 'Subject',
    value: ({ subject }) => subject,
    cell: ({ subject, isDeleted }) => [
      h('a', { href: href(['schemas', subject]) }, printable(subject)),
      ' ',
      isDeleted && h(Badge, null, 'deleted'),
    ],
  },
  { title: 'Type', value: ({ latest }) => latest && typeNames[latest.schemaType] },
  { title: 'Version', value: ({ latest }) => latest?.version, isNumber: true },
  { title: 'Id', value: ({ latest }) => latest?.id, cell: ({ latest }) => latest?.id ?? '–', isNumber: true, isMinor: true },
  { title: 'Registered', value: ({ latest }) => latest?.ts, cell: ({ latest }) => time(latest?.ts), isNumber: true, isMinor: true },
];

export function RegistryOff() {
  const why =
    'This cluster runs with flotilla.schema.registry=off, so it keeps no schemas. Records can still be decoded with a schema that you paste.';
  return h(Card, null, h(Empty, { title: 'The schema registry is off.' }, why));
}

export function SubjectsPage() {
  if (!session().hasRegistry) return h(Page, { title: 'Schemas' }, h(RegistryOff, null));
  const actions = ifAllowed(
    ['register-schema'],
    h(Button, { look: 'primary', onClick: () => openDialog(h(RegisterSchema, null)) }, 'Register a schema'),
  );
  return h(Page, { title: 'Schemas', actions }, h(RegistrySettings, { subject: '' }), h(Subjects, null));
}

function Subjects() {
  const [deleted, setDeleted] = useParameter('deleted');
  const tools = h(CheckField, { label: 'Show deleted', value: deleted !== '', onChange: (is) => setDeleted(is ? 'yes' : '') });
  const empty = h(Empty, { title: 'No schemas yet.' }, 'Register one here, or let a producer’s serializer do it.');
  return loaded(useLoad(listSubjects, []), (all) => {
    const rows = all.filter(({ isDeleted }) => deleted !== '' || !isDeleted);
    return h(Table<SubjectRow>, { label: 'subjects', rows, columns, keyOf: ({ subject }) => subject, sort: 'Subject', tools, empty });
  });
}
