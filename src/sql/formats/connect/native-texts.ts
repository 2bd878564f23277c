/** Reads from one of Connect's schemas how the source's database compares a text. */
import { isJson } from '../../../base/json/text.ts';
import type { JsonNode } from '../../../base/json/tree.ts';
import { NATIVE_PARAMETERS, type NativeText } from '../../../values/native-text.ts';
import { MYSQL } from '../../collations/rules.ts';
import { type StructType, structOf } from '../../types.ts';
import type { StoredType } from '../codec.ts';

const TYPES_BY_NAME = new Map<string | undefined, string>([
  ['io.debezium.data.Enum', 'enum'],
  ['io.debezium.data.EnumSet', 'set'],
  ['io.debezium.data.Uuid', 'uuid'],
  ['io.debezium.data.Ltree', 'ltree'],
]);

/** Adds the name and the parameters of a Connect schema to its stored type. */
export function withConnectNames(type: StoredType, name: JsonNode | undefined, parameters: JsonNode | undefined): StoredType {
  const logicalName = typeof name === 'string' ? name : undefined;
  const native = type.kind === 'STRING' ? nativeTextOf(logicalName, parameters) : undefined;
  return { ...type, ...(logicalName !== undefined && { logicalName }), ...(native && { native }) } as StoredType;
}

function nativeTextOf(logicalName: string | undefined, parameters: JsonNode | undefined): NativeText | undefined {
  const parameter = (key: string) => {
    const value = parameters instanceof Map ? parameters.get(key) : undefined;
    return typeof value === 'string' ? value : undefined;
  };
  const type = parameter(NATIVE_PARAMETERS.type) ?? TYPES_BY_NAME.get(logicalName);
  const collation = parameter(NATIVE_PARAMETERS.collation);
  if (type === undefined) return collation === undefined ? undefined : { collation };
  const labels =
    type === 'enum' || type === 'set' ? (parseLabels(parameter(NATIVE_PARAMETERS.labels)) ?? splitLabels(parameter('allowed'))) : undefined;
  return { type, ...(labels && { labels }), ...(collation !== undefined && { collation }) };
}

function parseLabels(json: string | undefined): string[] | undefined {
  const labels: unknown = json !== undefined && isJson(json) ? JSON.parse(json) : undefined;
  return Array.isArray(labels) ? labels.map(String) : undefined;
}

/** Splits Debezium's list of labels, in which MySQL's connector puts a backslash before a label's own commas and backslashes. */
function splitLabels(allowed: string | undefined): string[] | undefined {
  if (allowed === undefined) return undefined;
  return Array.from(`${allowed},`.matchAll(/((?:\\.|[^,\\])*),/gs), ([, label = '']) => label.replace(/\\([\\,])/g, '$1'));
}

/** Marks the texts in a row of MySQL whose schema names no collation, as Debezium's does not. Most collations ignore letter case. */
export function withUnknownCollations({ fields }: StructType): StructType {
  return structOf(
    fields.map((field) => {
      const type: StoredType = field.type;
      if (type.kind !== 'STRING' || type.native?.collation !== undefined) return field;
      const isText = type.native === undefined ? type.logicalName === undefined : type.native.labels !== undefined;
      return isText ? { ...field, type: { ...type, native: { ...type.native, collation: MYSQL } } } : field;
    }),
  );
}
