/** Checks whether a user may perform an operation. The form is kept in the URL, and the broker's own authorizer answers. */

import { h } from 'preact';
import { operationsOfType } from '../../base/acl-operations.ts';
import { membershipText } from '../../base/principal-text.ts';
import type { AccessDecision } from '../../http/api/admin/access.ts';
import { useParameter } from '../frame/address.ts';
import { api } from '../frame/api.ts';
import { afterTyping, useLoad } from '../frame/load.ts';
import { CommandLine } from '../parts/command.ts';
import { SelectField, TextField } from '../parts/fields.ts';
import { Card } from '../parts/layout.ts';
import { loaded, Notice } from '../parts/states.ts';
import { aclText, patternOf, principalOf, type ResourceType, resourceText } from './rules.ts';

const types = Object.keys(operationsOfType) as ResourceType[];

function why({ reason, acl, allowed, group }: AccessDecision) {
  if (acl !== undefined) return ['This ACL decides: ', h('code', null, aclText(acl)), group && `, because ${membershipText(group)}.`];
  if (reason === 'no-authorizer') return 'The broker has no authorizer.';
  if (reason === 'super-user') return 'The user is in super.users.';
  if (reason === 'no-acl') return `The resource has no ACL at all, and allow.everyone.if.no.acl.found is ${allowed}.`;
  return 'No ACL allows it.';
}

export function Check() {
  const [user, setUser] = useParameter('user');
  const [chosenType, setType] = useParameter('type', 'topic');
  const [chosenOperation, setOperation] = useParameter('operation', 'write');
  const [name, setName] = useParameter('name');
  const [host, setHost] = useParameter('host');
  const resourceType = types.find((each) => each === chosenType) ?? 'topic';
  const operations = operationsOfType[resourceType];
  const operation = operations.find((each) => each === chosenOperation) ?? operations[0] ?? 'read';
  const resourceName = resourceType === 'cluster' ? patternOf('cluster', '').resourceName : name.trim();
  const query = { principal: principalOf(user), operation, resourceType, resourceName, host: host.trim() };
  const isComplete = user.trim() !== '' && resourceName !== '';
  const decision = useLoad(
    async (signal) => {
      await afterTyping(signal);
      return isComplete ? api<AccessDecision>('GET', 'api/acls/check', { query, signal }) : undefined;
    },
    [JSON.stringify(query)],
  );
  const resource = resourceText({ resourceType, resourceName, patternType: 'literal' });
  const verdict = (response: AccessDecision) => {
    const title = `${response.allowed ? 'Yes' : 'No'}, ${user.trim()} may ${response.allowed ? '' : 'not '}${operation} ${resource}.`;
    return h(Notice, { tone: response.allowed ? 'good' : 'warn' }, h('strong', null, title), why(response));
  };
  return h(
    Card,
    { title: 'May this user do that?' },
    h(
      'div',
      { class: 'fields' },
      h(TextField, { label: 'User', value: user, onChange: setUser, placeholder: 'bob' }),
      h(SelectField, { label: 'Operation', value: operation, onChange: setOperation, options: operations }),
      h(SelectField, { label: 'On', value: resourceType, onChange: setType, options: types }),
      h(TextField, { label: 'Name', value: name, onChange: setName, placeholder: 'orders', disabled: resourceType === 'cluster' }),
      h(TextField, { label: 'From', value: host, onChange: setHost, placeholder: 'your address' }),
    ),
    h('div', { 'aria-live': 'polite' }, isComplete ? loaded(decision, verdict) : h('p', { class: 'muted' }, 'Enter a user and a name.')),
    isComplete &&
      h(CommandLine, { command: { words: 'acl check', args: [query.principal, operation, resource], options: { host: query.host } } }),
  );
}
