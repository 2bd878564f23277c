import { expect, it } from 'vitest';
import { planChecks } from '../../../connectors/common/debezium/source-table.ts';
import { checkOfShape } from '../../../connectors/postgresql/shape-checks.ts';
import { GEOMETRIC } from '../../../connectors/postgresql/types/geometry.ts';

const doubles = (...numbers: number[]) => Buffer.from(Float64Array.from(numbers).buffer).swap64().toString('hex');

it.for([
  ['point', '(1,2)', '(2,1)', doubles(1, 2)],
  ['box', '(3,4),(1,2)', '(3,4),(1,0)', doubles(3, 4, 1, 2)],
  ['path', '((1,2),(3,4))', '[(1,2),(3,4)]', `0100000002${doubles(1, 2, 3, 4)}`],
  ['polygon', '((1,2),(3,4),(5,7))', '((1,2),(3,4))', `00000003${doubles(1, 2, 3, 4, 5, 7)}`],
])("a %s that differs from the server's binary form is replaced, so that its copy shows as different", ([type, right, wrong, sent]) => {
  const { schema, read } = GEOMETRIC[type];
  const row = { type: 'struct', fields: [{ name: 'shape', schema }] };
  const topic = { valueSchema: { type: 'struct', fields: [{ name: 'after', schema: row }] } };
  const column = { name: 'shape', selection: 'shape', checkOf: () => checkOfShape('shape', type) };
  const { restore } = planChecks({ 'field.name.adjustment.mode': 'none' }, topic, [column]);
  const restored = (text: string) => restore({ value: { after: { shape: read(text) } } }, [text, sent]).value.after.shape;
  expect(restored(right)).toEqual(read(right));
  expect(restored(wrong)).not.toEqual(read(wrong));
});
