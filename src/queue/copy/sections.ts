/** A mirror's copy of its source's queues in a snapshot (../snapshot.ts). */
import { array, blob, struct, varint } from '../../rsm/layout.ts';
import { fieldSection, type SnapshotSection } from '../snapshot-section.ts';
import { position } from './changes.ts';

const chunks = array(blob);

export const copySections: readonly SnapshotSection[] = [
  fieldSection(51, 'copy', position),
  // The chunks of a state that is not whole yet.
  {
    number: 52,
    isEmpty: ({ parts }) => parts.length === 0,
    write: (w, { parts }) => chunks.write(w, parts),
    read(r, queues) {
      queues.parts = [...chunks.read(r)];
    },
  },
  fieldSection(53, 'tail', struct({ fromOffset: varint, toOffset: varint, atMs: varint })),
];
