/** Deleting a group, or its offsets in one topic. */
import { h } from 'preact';
import { useState } from 'preact/hooks';
import type { GroupProgress } from '../../http/api/live/shapes.ts';
import { navigate } from '../frame/address.ts';
import { api, path } from '../frame/api.ts';
import { useRights } from '../frame/rights.ts';
import { ActionDialog } from '../parts/action.ts';
import { SelectField } from '../parts/fields.ts';
import { plural } from '../parts/format.ts';

const AFTERWARDS = 'A consumer that joins later starts at the position given by auto.offset.reset. No records are deleted.';

export const topicsOf = ({ partitions }: GroupProgress) => [...new Set(partitions.map(({ topic }) => topic))];

/** The topics whose offsets the user may change, or undefined until the broker has answered. */
export function useChangeableTopics(group: GroupProgress): string[] | undefined {
  const topics = topicsOf(group);
  const answers = useRights(topics.map((each) => ['change-topic-offsets', each]));
  return answers && topics.filter((_, at) => answers[at]);
}

export function DeleteGroup({ group }: { readonly group: GroupProgress }) {
  const { group: name, members, partitions } = group;
  const run = async () => {
    await api('DELETE', path`api/groups/${name}`);
    navigate('#/groups');
    return `Deleted the group ${name}.`;
  };
  const busy = members.length === 0 ? '' : ` It has ${plural(members.length, 'member')}: stop the consumers first.`;
  const loses = `The group is deleted, with its offsets in ${plural(partitions.length, 'partition')}. ${AFTERWARDS}${busy}`;
  const command = { words: 'group delete', args: [name] };
  return h(ActionDialog, { title: `Delete ${name}`, verb: 'Delete group', command, destroys: { name, loses }, run });
}

export function DropOffsets({ group }: { readonly group: GroupProgress }) {
  const options = useChangeableTopics(group) ?? [];
  const [chosen, setTopic] = useState<string>();
  const topic = chosen ?? options[0] ?? '';
  const run = async () => {
    await api('DELETE', path`api/groups/${group.group}/offsets`, { query: { topic } });
    return `${group.group} has no offsets in ${topic} any more.`;
  };
  const held = group.partitions.filter((each) => each.topic === topic).length;
  const loses = `The group's offsets in ${plural(held, 'partition')} of ${topic} are deleted. ${AFTERWARDS}`;
  const command = { words: 'group offsets', args: [group.group], options: { topic, delete: true } };
  return h(
    ActionDialog,
    { title: 'Drop the offsets of a topic', verb: 'Drop offsets', command, destroys: { name: topic, loses }, run, disabled: topic === '' },
    h(SelectField, { label: 'Topic', value: topic, onChange: setTopic, options }),
  );
}
