import { type DescField, type DescMessage, type DescOneof, isMessage } from '@bufbuild/protobuf';
import { formatValue } from '../../base/format-value.ts';

/**
 * Describes input that the protobuf library would silently drop, such as an unknown field name or a value that is not an object. Returns
 * undefined if nothing would be dropped.
 */
export function leftOutOf(desc: DescMessage, given: unknown): string | undefined {
  if (isMessage(given, desc)) return undefined;
  if (typeof given !== 'object' || given === null || Array.isArray(given) || ArrayBuffer.isView(given) || isMessage(given)) {
    return `Expected a ${desc.typeName}, not ${isMessage(given) ? `a ${given.$typeName}` : formatValue(given)}.`;
  }
  for (const [name, value] of Object.entries(given)) {
    if (value === undefined) continue;
    const member = memberOf(desc, name);
    if (member === undefined)
      return `${desc.typeName} has no field ${name}. Its fields are ${desc.members.map(({ localName }) => localName).join(', ')}.`;
    const left = leftOutOfMember(member, value);
    if (left !== undefined) return left;
  }
  return undefined;
}

function memberOf(desc: DescMessage, name: string): DescField | DescOneof | undefined {
  const field = Object.hasOwn(desc.field, name) ? desc.field[name] : undefined;
  return field === undefined || field.oneof !== undefined ? desc.oneofs.find(({ localName }) => localName === name) : field;
}

function leftOutOfMember(member: DescField | DescOneof, value: unknown): string | undefined {
  if (member.kind === 'oneof') {
    const chosen = Object(value) as { readonly case?: string; readonly value?: unknown };
    const field = member.fields.find(({ localName }) => localName === chosen.case);
    if (field !== undefined) return leftOutOfMember(field, chosen.value);
    const names = member.fields.map(({ localName }) => localName).join(', ');
    return 'case' in chosen && chosen.case === undefined
      ? undefined
      : `${member.localName} must be { case, value } with case one of ${names}, not ${formatValue(value)}.`;
  }
  const { message } = member;
  // Google's well-known types have short forms. For example, a Struct is a plain object and a StringValue is a string.
  if (message === undefined || message.typeName.startsWith('google.protobuf.') || typeof value !== 'object' || value === null)
    return undefined;
  const parts = member.fieldKind === 'message' ? [value] : Object.values(value);
  return parts.map((part) => leftOutOf(message, part)).find((left) => left !== undefined);
}
