/**
 * Generates oversized requests from the shapes of Kafka's APIs and of the gRPC methods. Each has one list, string or count blown up. Its
 * other fields name things that exist, so that it gets as far into the broker as a request can.
 */

import { create, type DescField, type DescMessage, type DescMethod, ScalarType, toBinary } from '@bufbuild/protobuf';
import { Dispatcher } from '../../src/broker/rpc/dispatcher.ts';
import { featureServices } from '../../src/features/catalog.ts';
import type { Api } from '../../src/kafka/api.ts';
import { apis } from '../../src/kafka/apis.ts';
import { SeededRandom } from '../../src/testing/world/random.ts';
import { frameOf } from '../kafka/caller.ts';
import { parseShape, type Shape, type ShapeField } from '../kafka/shapes.ts';

/** What exists on the broker, and how many items fit into its budget. */
export interface Scene {
  readonly topic: string;
  readonly topicId: string;
  readonly partitions: number;
  readonly group: string;
  readonly transactionalId: string;
  readonly budgetItems: number;
}

/**
 * How a request is blown up. A list `repeats` one element, has `distinct` ones, or `overflows` the budget by far. A string is `long` and a
 * number is `huge`, in each of many elements of the list around it.
 */
export type Growth = 'repeats' | 'distinct' | 'overflows' | 'long' | 'huge';

export interface Case {
  readonly name: string;
  readonly to: { readonly api: Api; readonly version: number } | DescMethod;
  readonly growth: Growth;
  /** The names of the fields that lead to the one that grows. */
  readonly path: readonly string[];
  readonly shape: Shape;
  readonly seed: number;
}

const TIME = /Ms$/;
const GROUP = /group|^key$|coordinatorKeys/i;
const PARTITION = /partition(s|Index|Indexes)?$|^index$/i;
/** The number of elements around a long string or a huge number. */
const AROUND = 100;
/** The numbers that Kafka's clients send. Other numbers are 0 or 1. */
const USUAL: Readonly<Record<string, number>> = { resourceTypes: 2, acks: -1, currentLeaderEpoch: -1, replicaId: -1 };

/** Returns a case for each field of each API and method, and for each way in which it can grow. The seed picks Kafka's versions. */
export function allCases(seed: number): Case[] {
  const random = new SeededRandom(seed);
  const { unary, streams } = new Dispatcher({ monotonicMs: () => 0 }, featureServices);
  const ofKafka = [...apis.values()].map((api) => {
    const [first, last] = api.versions;
    const version = random.pick([last, first + random.below(last - first + 1)]);
    return { title: `${api.name} v${version}`, to: { api, version }, shape: parseShape(api.codecs(version).request.shape) };
  });
  const ofGrpc = [...unary.values(), ...streams.values()].map(({ method }) => ({
    title: `${method.parent.name}/${method.name}`,
    to: method,
    shape: shapeOfMessage(method.input, []),
  }));
  return [...ofKafka, ...ofGrpc].flatMap(({ title, to, shape }) =>
    growthsOf(shape, []).map(({ path, growth }) => {
      return { name: `${title} ${path.join('.')} ${growth}`, to, growth, path, shape, seed: random.uint32() };
    }),
  );
}

function growthsOf(shape: Shape, path: readonly string[]): Pick<Case, 'path' | 'growth'>[] {
  const here = (...growths: Growth[]) => growths.map((growth) => ({ path, growth }));
  if (shape.kind === 'struct') return shape.fields.flatMap((field) => growthsOf(field.shape, [...path, field.name]));
  if (shape.kind === 'array') return [...here('repeats', 'distinct', 'overflows'), ...growthsOf(shape.element, path)];
  if (shape.type === 'string') return here('long');
  // A huge time would only make the test wait.
  return /^u?int(16|32)$/.test(shape.type) && !TIME.test(path.at(-1)!) ? here('huge') : [];
}

/** Returns a Kafka request without its length prefix, or a gRPC message. */
export function bytesOf(given: Case, scene: Scene): Uint8Array {
  const { to } = given;
  const message = new Builder(given, scene).build(given.shape, [], 0);
  if ('api' in to) return frameOf(to.api, to.version, { correlationId: 1, clientId: 'test' }, message);
  return toBinary(to.input, create(to.input, initOf(to.input, message) as never));
}

class Builder {
  readonly #case: Case;
  readonly #scene: Scene;
  /** The choice for each field, so that all elements of a list are alike. */
  readonly #choices = new Map<string, number>();
  readonly #random: SeededRandom;
  /** The length of the path to the innermost list around the field that grows. */
  readonly #listDepth: number;

  constructor(given: Case, scene: Scene) {
    this.#case = given;
    this.#scene = scene;
    this.#random = new SeededRandom(given.seed);
    let shape = given.shape;
    let depth = -1;
    for (const [at, name] of given.path.entries()) {
      shape = (shape as Shape & { kind: 'struct' }).fields.find((field) => field.name === name)!.shape;
      if (shape.kind !== 'array') continue;
      depth = at + 1;
      shape = shape.element;
    }
    this.#listDepth = depth;
  }

  /** `index` is the position in the list that grows. */
  build(shape: Shape, path: readonly string[], index: number): unknown {
    const isOnPath = path.every((name, at) => name === this.#case.path[at]);
    if (shape.kind === 'leaf') return this.#leaf(shape.type, path, index, isOnPath && path.length === this.#case.path.length);
    if (shape.kind === 'struct') {
      // Put the field that grows last, so that it wins in a oneof.
      const grows = ({ name }: ShapeField) => Number(isOnPath && name === this.#case.path[path.length]);
      const fields = shape.fields.toSorted((one, other) => grows(one) - grows(other));
      return Object.fromEntries(fields.map((field) => [field.name, this.build(field.shape, [...path, field.name], index)]));
    }
    if (isOnPath && path.length === this.#listDepth) return this.#grown(shape.element, path);
    // An empty or null list often means all. A refusal needs items, to carry its error.
    if (!isOnPath && this.#case.growth !== 'overflows' && this.#choice(path) % 2 === 0) return shape.isNullable ? null : [];
    return [this.build(shape.element, path, index)];
  }

  #grown(element: Shape, path: readonly string[]): unknown[] {
    const { growth } = this.#case;
    const first = this.build(element, path, 0);
    const fitting = Math.floor((0.7 * this.#scene.budgetItems) / (1 + itemsIn(first)));
    if (growth === 'repeats') return new Array(fitting).fill(first);
    if (growth === 'overflows') return new Array(8 * fitting).fill(first);
    return Array.from({ length: growth === 'distinct' ? fitting : AROUND }, (_, index) => this.build(element, path, index));
  }

  #leaf(type: string, path: readonly string[], index: number, isTarget: boolean): unknown {
    const { growth, to } = this.#case;
    const name = path.at(-1)!;
    const choice = this.#choice(path);
    if (isTarget && growth === 'long') return `${index}`.padStart(this.#listDepth < 0 && !('api' in to) ? 4_000_000 : 20_000, 'x');
    if (isTarget && growth === 'huge') return type.endsWith('16') ? 32_767 : [50_000, 2 ** 31 - 1][choice % 2];
    if (type === 'string') return this.#name(path) + (index === 0 && growth !== 'huge' ? '' : this.#suffix(index, choice));
    if (type === 'uuid') return this.#scene.topicId;
    if (type === 'bytes') return Buffer.from(/topicId/.test(name) ? this.#scene.topicId : '', 'hex');
    if (type === 'records') return null;
    if (type === 'boolean') return choice % 2 === 0;
    // Kafka's numbers for a topic, a broker and a group.
    if (name === 'resourceType' && 'api' in to) return [2, 2, 4, 32][choice % 4];
    if (TIME.test(name)) return /session/i.test(name) ? 6_000 : 200;
    if (PARTITION.test(name) && !/^num/.test(name)) return choice % 2 === 0 ? index % this.#scene.partitions : index;
    return ('api' in to ? USUAL[name] : undefined) ?? choice % 2;
  }

  /** Elements that differ mostly do so in their names. */
  #suffix(index: number, choice: number): string {
    return choice % 4 === 0 ? '' : `-${index}`;
  }

  #name(path: readonly string[]): string {
    const { topic, group, transactionalId } = this.#scene;
    const name = path.at(-1)!;
    if (/transactionalId/i.test(name)) return transactionalId;
    return GROUP.test(name) && !/instance/i.test(name) ? group : topic;
  }

  #choice(path: readonly string[]): number {
    return this.#choices.getOrInsertComputed(path.join(), () => this.#random.below(1024));
  }
}

/** The number of list elements within a value, with what its strings and fields cost. */
function itemsIn(value: unknown): number {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return 0.03;
  return Object.values(value).reduce((sum: number, part) => sum + itemsIn(part) + Number(Array.isArray(value)), 0.03);
}

const SCALARS: Partial<Record<ScalarType, string>> = {
  [ScalarType.STRING]: 'string',
  [ScalarType.BYTES]: 'bytes',
  [ScalarType.BOOL]: 'boolean',
  [ScalarType.INT32]: 'int32',
  [ScalarType.UINT32]: 'uint32',
};

/** `outer` has the messages around this one, to end a recursion. */
function shapeOfMessage(message: DescMessage, outer: readonly DescMessage[]): Shape {
  const fields = message.fields
    .filter((field) => field.message === undefined || !outer.includes(field.message))
    .map((field) => ({ name: field.localName, shape: shapeOfField(field, [...outer, message]), isTagged: false }));
  return { kind: 'struct', fields, isNullable: false };
}

function shapeOfField(field: DescField, outer: readonly DescMessage[]): Shape {
  const leaf = (scalar?: ScalarType): Shape => ({ kind: 'leaf', type: (scalar && SCALARS[scalar]) ?? 'other', isNullable: false });
  const value = field.message === undefined ? leaf(field.scalar) : shapeOfMessage(field.message, outer);
  if (field.fieldKind === 'list') return { kind: 'array', element: value, isNullable: false };
  if (field.fieldKind !== 'map') return value;
  const fields = Object.entries({ name: leaf(field.mapKey), value }).map(([name, shape]) => ({ name, shape, isTagged: false }));
  return { kind: 'array', element: { kind: 'struct', fields, isNullable: false }, isNullable: false };
}

/** Converts a built value to what protobuf-es takes. Repeated elements stay one object, and the keys of a map get a number. */
function initOf(message: DescMessage, built: unknown): object {
  const init: Record<string, unknown> = {};
  for (const [name, given] of Object.entries(built as object)) {
    const field = message.field[name]!;
    const converted = new Map<unknown, unknown>();
    const convert = (value: unknown) =>
      field.message === undefined
        ? value
        : converted.getOrInsertComputed(value, () => create(field.message!, initOf(field.message!, value) as never));
    if (field.fieldKind === 'list') init[name] = (given as unknown[]).map(convert);
    else if (field.fieldKind === 'map')
      init[name] = Object.fromEntries(
        (given as { name: string; value: unknown }[]).map((entry, at) => [`${entry.name}${at || ''}`, convert(entry.value)]),
      );
    else if (field.oneof === undefined) init[name] = convert(given);
    else init[field.oneof.localName] = { case: name, value: convert(given) };
  }
  return init;
}
