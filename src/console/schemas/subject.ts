/** One subject: its versions, one of them in full, and what changed. */
import { type ComponentChildren, Fragment, h } from 'preact';
import { printable } from '../../base/format-value.ts';
import { href, navigate, useParameter } from '../frame/address.ts';
import { api, path } from '../frame/api.ts';
import { useLoad } from '../frame/load.ts';
import { ifAllowed } from '../frame/rights.ts';
import { session } from '../frame/session.ts';
import { ActionDialog } from '../parts/action.ts';
import { CopyButton } from '../parts/command.ts';
import { openDialog } from '../parts/dialog.ts';
import { SelectField } from '../parts/fields.ts';
import { count, plural, time } from '../parts/format.ts';
import { Badge, Button, Card, Facts, Page } from '../parts/layout.ts';
import { loaded } from '../parts/states.ts';
import { Code } from '../records/code.ts';
import { Diff } from './diff.ts';
import { RegisterSchema } from './register.ts';
import { fetchReferrers, getVersion, listVersions, remove, type Version } from './registry.ts';
import { readable, topicOf, typeNames } from './schema-text.ts';
import { RegistrySettings } from './settings.ts';
import { RegistryOff } from './subjects.ts';

interface DeleteProps {
  readonly subject: string;
  /** All versions of the subject. Soft-deleted versions are negative. */
  readonly versions: readonly number[];
  /** If not set, the whole subject is deleted. */
  readonly version?: number;
  readonly isPermanent: boolean;
}

const parent = { label: 'Schemas', href: href(['schemas']) };

interface SubjectProps {
  readonly subject: string;
}

/** A subject's version numbers. Soft-deleted versions are negative. */
type Versions = readonly number[];

export function SubjectPage({ subject }: SubjectProps) {
  return session().hasRegistry ? h(Subject, { subject }) : h(Page, { title: printable(subject), parent }, h(RegistryOff, null));
}

function Subject({ subject }: SubjectProps) {
  const loading = useLoad((signal) => listVersions(subject, signal), [subject]);
  const versions = loading.data;
  const isDeleted = versions?.every((each) => each < 0) === true;
  const actions = versions && [
    ifAllowed(
      ['register-schema', subject],
      h(Button, { look: 'primary', onClick: () => openDialog(h(RegisterSchema, { subject })) }, 'New version'),
    ),
    ifAllowed(
      ['alter-subject', subject],
      h(
        Button,
        { look: 'danger', onClick: () => openDialog(h(DeleteSchema, { subject, versions, isPermanent: isDeleted })) },
        isDeleted ? 'Delete permanently' : 'Delete subject',
      ),
    ),
  ];
  return h(
    Page,
    { title: printable(subject), parent, actions, badges: isDeleted && h(Badge, null, 'deleted') },
    loaded(loading, (all) => [h(RegistrySettings, { subject }), h(VersionView, { subject, versions: all })]),
  );
}

function VersionView({ subject, versions }: SubjectProps & { readonly versions: Versions }) {
  const latest = versions.findLast((each) => each > 0) ?? Math.abs(versions.at(-1) ?? 1);
  const number = Number(useParameter('version')[0]) || latest;
  const loading = useLoad((signal) => getVersion(subject, number, signal), [subject, number]);
  const links = versions
    .toReversed()
    .map((each) =>
      h(
        'a',
        { href: href(['schemas', subject], { version: Math.abs(each) }), 'aria-current': Math.abs(each) === number ? 'page' : undefined },
        `Version ${Math.abs(each)}`,
        each < 0 ? h(Badge, null, 'deleted') : each === latest && h(Badge, { tone: 'info' }, 'latest'),
      ),
    );
  return h(
    'div',
    { class: 'versions' },
    h('nav', { class: 'card', 'aria-label': 'Versions' }, links),
    h(
      'div',
      { class: 'stack' },
      loaded(loading, (version) => h(VersionCards, { version, versions })),
    ),
  );
}

function VersionCards({ version, versions }: { readonly version: Version; readonly versions: Versions }) {
  const { subject, version: number } = version;
  const isDeleted = versions.includes(-number);
  const text = readable(version);
  const remove = () => openDialog(h(DeleteSchema, { subject, versions, version: number, isPermanent: isDeleted }));
  const actions = [
    h(CopyButton, { text, label: 'Copy the schema' }),
    ifAllowed(
      ['alter-subject', subject],
      h(Button, { look: 'small danger', onClick: remove }, isDeleted ? 'Delete version permanently' : 'Delete version'),
    ),
  ];
  return h(
    Fragment,
    null,
    h(
      Card,
      { title: `Version ${number}`, actions },
      h(VersionFacts, { version }),
      h(Code, { text, label: 'The schema', isJson: version.schemaType !== 'PROTOBUF' }),
    ),
    versions.length > 1 && h(Changes, { version, others: versions.map(Math.abs).filter((each) => each !== number) }),
  );
}

function VersionFacts({ version }: { readonly version: Version }) {
  const referrers = useLoad((signal) => fetchReferrers(version, signal), [version.subject, version.version]).data;
  const name = topicOf(version.subject);
  const topic = useLoad(async (signal) => name && (await api('GET', path`api/topics/${name}`, { signal })), [name]).data;
  const link = ({ subject, version: number }: Pick<Version, 'subject' | 'version'>) =>
    h('a', { href: href(['schemas', subject], { version: number }) }, `${printable(subject)}, version ${number}`);
  const lines = (items: readonly ComponentChildren[]) => (items.length === 0 ? undefined : items.map((item) => h('div', null, item)));
  return h(Facts, {
    facts: {
      Type: typeNames[version.schemaType],
      Id: version.id,
      Registered: version.ts === undefined ? undefined : time(version.ts),
      Topic: name && topic ? h('a', { href: href(['topics', name]) }, name) : undefined,
      'Refers to': lines(version.references.map((each) => [h('code', null, printable(each.name)), ' in ', link(each)])),
      'Used by': referrers && lines([...referrers.places.map(link), ...(referrers.more > 0 ? [`and ${count(referrers.more)} more`] : [])]),
    },
  });
}

function Changes({ version, others }: { readonly version: Version; readonly others: Versions }) {
  const [chosen, choose] = useParameter('compare', String(others.findLast((each) => each < version.version) ?? others[0]));
  const loading = useLoad((signal) => getVersion(version.subject, Number(chosen), signal), [version.subject, chosen]);
  const [older, newer] = [Number(chosen), version.version].sort((a, b) => a - b);
  const actions = h(
    'div',
    { class: 'inline' },
    h(SelectField, { label: 'Compare with version', value: chosen, onChange: choose, options: others.map(String) }),
  );
  return h(
    Card,
    { title: `Changes from version ${older} to ${newer}`, actions },
    loaded(loading, (other) => h(Diff, other.version === older ? { before: other, after: version } : { before: version, after: other })),
  );
}

/** Deletes a subject or one version: first a soft delete, then a permanent one. */
function DeleteSchema({ subject, versions, version, isPermanent }: DeleteProps) {
  const name = printable(subject);
  const affected = versions.filter((each) => isPermanent || each > 0).length;
  const what = version === undefined ? `${name} with ${plural(affected, 'version')}` : `version ${version} of ${name}`;
  const loses = isPermanent
    ? `This removes ${what} permanently. Records written with it can no longer be decoded, unless another subject has the same schema.`
    : `This hides ${what} from producers and from compatibility checks. Records written with it stay readable.`;
  const run = async () => {
    await remove(subject, version, isPermanent);
    if (isPermanent) navigate(href(version === undefined || versions.length === 1 ? ['schemas'] : ['schemas', subject]));
    return `Deleted ${what}${isPermanent ? ' permanently' : ''}.`;
  };
  return h(ActionDialog, {
    title: `Delete ${version === undefined ? name : `version ${version}`}${isPermanent ? ' permanently' : ''}`,
    verb: isPermanent ? 'Delete permanently' : 'Delete',
    destroys: { name, loses },
    command: { words: 'schema delete', args: [subject], options: { version, permanent: isPermanent } },
    run,
  });
}
