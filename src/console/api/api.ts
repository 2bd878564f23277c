/** The REST API reference, built from the broker's OpenAPI description: a list of operations and a page for each. */
import { Fragment, h } from 'preact';
import type { Contents, JsonSchema, OpenApiDocument, Parameter } from '../../http/api/openapi.ts';
import { href, useParameter } from '../frame/address.ts';
import { useGet } from '../frame/load.ts';
import { CopyButton } from '../parts/command.ts';
import { download } from '../parts/download.ts';
import { TextField } from '../parts/fields.ts';
import { Badge, Button, Card, Page } from '../parts/layout.ts';
import { Empty, loaded } from '../parts/states.ts';
import { type Column, Table } from '../parts/table.ts';
import { curlText, type PlacedOperation } from './curl.ts';
import { noteOf, shapeText } from './shape-text.ts';

const DESCRIPTION = 'api/openapi.json';

function operationsOf({ paths }: OpenApiDocument): PlacedOperation[] {
  return Object.entries(paths).flatMap(([path, methods]) =>
    Object.entries(methods).map(([method, operation]) => ({ ...operation, method: method.toUpperCase(), path })),
  );
}

function isOnlySocket({ responses }: PlacedOperation): boolean {
  return '101' in responses && !('200' in responses);
}

function methodBadge(operation: PlacedOperation) {
  const { method } = operation;
  const tone = method === 'GET' ? 'info' : method === 'DELETE' ? 'bad' : 'warn';
  return h(Badge, { tone }, isOnlySocket(operation) ? 'WebSocket' : method);
}

/** Renders a description, with the text between backticks as code. */
function prose(text: string) {
  return text.split('`').map((part, at) => (at % 2 === 0 ? part : h('code', null, part)));
}

function operationItem(operation: PlacedOperation) {
  const { operationId, path, summary } = operation;
  const link = h('a', { class: 'mono', href: href(['api', operationId]) }, path);
  return h('li', { key: operationId }, methodBadge(operation), link, h('span', { class: 'muted' }, summary));
}

function operationCards(document: OpenApiDocument, search: string) {
  const words = search.toLowerCase().split(/\s+/);
  const found = operationsOf(document).filter(({ method, path, summary, tags }) =>
    words.every((word) => `${method} ${path} ${summary} ${tags}`.toLowerCase().includes(word)),
  );
  if (found.length === 0) return h(Empty, { title: 'No operation matches' });
  return Array.from(
    Map.groupBy(found, ({ tags: [tag = ''] }) => tag),
    ([title, operations]) => h(Card, { key: title, title }, h('ul', { class: 'operations' }, operations.map(operationItem))),
  );
}

export function ApiPage() {
  const description = useGet<OpenApiDocument>(DESCRIPTION);
  const [search, setSearch] = useParameter('search');
  const onClick = () => download('openapi.json', new Blob([JSON.stringify(description.data, null, 2)], { type: 'application/json' }));
  return h(
    Page,
    { title: 'REST API', actions: h(Button, { onClick, disabled: description.data === undefined }, 'Download OpenAPI') },
    h(TextField, { label: 'Search operations', type: 'search', value: search, onChange: setSearch }),
    loaded(description, (document) => operationCards(document, search)),
  );
}

const parameterColumns: readonly Column<Parameter>[] = [
  { title: 'Name', cell: ({ name }) => h('code', { class: 'nowrap' }, name) },
  { title: 'In', cell: (each) => (each.required ? each.in : `${each.in}, optional`), isMinor: true },
  { title: 'Type', cell: ({ schema }) => h('code', null, shapeText(schema)), isMinor: true },
  { title: 'Meaning', cell: ({ description = '', schema }) => prose(noteOf({ ...schema, description })) },
];

function textBlock(label: string, text: string, canCopy = false) {
  const copy = canCopy && h(CopyButton, { text, label: 'Copy the command' });
  return h('div', { class: 'command whole' }, h('pre', { tabIndex: 0, role: 'group', 'aria-label': label }, text), copy);
}

function shapeCard(title: string, schema: JsonSchema | undefined) {
  return schema && h(Card, { title }, textBlock(title, shapeText(schema)));
}

function contentCard(title: string, contents: Contents = {}, note?: string) {
  const types = Object.keys(contents);
  const shapes = Object.values(contents).map(({ schema }) => schema && textBlock(title, shapeText(schema)));
  return h(Card, { title }, h('p', { class: 'muted' }, types.length === 0 ? prose(note ?? '') : types.join(', ')), shapes);
}

function operationDetails({ components }: OpenApiDocument, operation: PlacedOperation) {
  const { path, description, parameters, requestBody, responses, 'x-websocket': socket } = operation;
  const { default: error, ...replies } = responses;
  const errorName = error?.content?.['application/json']?.schema?.$ref?.split('/').at(-1) ?? '';
  const table = {
    label: 'parameters',
    rows: parameters,
    columns: parameterColumns,
    keyOf: ({ name }: Parameter) => name,
    hasSearch: false,
  };
  return h(
    Fragment,
    null,
    h('p', { class: 'row' }, methodBadge(operation), h('code', null, path)),
    description && h('p', null, prose(description)),
    !isOnlySocket(operation) && textBlock('The same with curl', curlText(operation), true),
    parameters.length > 0 && h(Card, { title: 'Parameters' }, h(Table<Parameter>, table)),
    requestBody && contentCard('Body', requestBody.content),
    Object.entries(replies).map(([status, response]) => contentCard(`Answer ${status}`, response.content, response.description)),
    shapeCard('Messages to the broker', socket?.receives),
    shapeCard('Messages from the broker', socket?.sends),
    shapeCard('Errors', components.schemas[errorName]),
  );
}

export function OperationPage({ id }: { readonly id: string }) {
  const description = useGet<OpenApiDocument>(DESCRIPTION);
  const operation = description.data && operationsOf(description.data).find(({ operationId }) => operationId === id);
  return h(
    Page,
    { title: operation?.summary ?? id, parent: { label: 'REST API', href: href(['api']) } },
    loaded(description, (document) =>
      operation ? operationDetails(document, operation) : h(Empty, { title: 'There is no such operation' }),
    ),
  );
}
