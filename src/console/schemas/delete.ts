/** Deletes a subject or one version: first a soft delete, then a permanent one. */
import { h } from 'preact';
import { printable } from '../../base/format-value.ts';
import { href, navigate } from '../frame/address.ts';
import { ActionDialog } from '../parts/action.ts';
import { plural } from '../parts/format.ts';
import { remove } from './registry.ts';

interface DeleteProps {
  readonly subject: string;
  /** All versions of the subject. Soft-deleted versions are negative. */
  readonly versions: readonly number[];
  /** If not set, the whole subject is deleted. */
  readonly version?: number;
  readonly isPermanent: boolean;
}

export function DeleteSchema({ subject, versions, version, isPermanent }: DeleteProps) {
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
