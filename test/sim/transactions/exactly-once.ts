/** Checks `client.process`: each committed input is in the committed output once, and the inputs of one key keep their order. */
import type { LoggedRecord } from './committed-log.ts';
import type { Findings } from './findings.ts';

/** The id of the output for an input. */
export function outputOf(id: string): string {
  return `out-${id}`;
}

export class ExactlyOnce {
  readonly #findings: Findings;
  /** Inputs that have no output yet, by the id of the expected output. */
  readonly #waiting = new Map<string, LoggedRecord>();
  readonly #done = new Set<string>();
  /** By key: the offsets of each input and of its output, in the order of the inputs. */
  readonly #processed = new Map<string, { readonly input: number; readonly output: number }[]>();

  constructor(findings: Findings) {
    this.#findings = findings;
  }

  /** Inputs that have no output yet. */
  get missing(): string[] {
    return Array.from(this.#waiting.values(), ({ id }) => id);
  }

  /** All inputs with the same key must come from the same partition. */
  input(record: LoggedRecord): void {
    this.#waiting.set(outputOf(record.id), record);
  }

  /**
   * Order is judged by offsets, as readers see it. Outputs may come here in another order: when a partition passes to another member, the
   * marker of the old member's last transaction can land after the marker of the new member's first.
   */
  output({ id, offset }: LoggedRecord): void {
    const input = this.#waiting.get(id);
    if (input === undefined) {
      this.#findings.fail(`process committed ${id} ${this.#done.has(id) ? 'twice' : 'without a committed input'}`);
      return;
    }
    const processed = this.#processed.get(input.key) ?? [];
    const at = processed.findLastIndex((other) => other.input < input.offset) + 1;
    if (offset < (processed[at - 1]?.output ?? offset)) this.#findings.fail(`process wrote ${id} before an earlier input of its key`);
    if (offset > (processed[at]?.output ?? offset)) this.#findings.fail(`process wrote ${id} after a later input of its key`);
    processed.splice(at, 0, { input: input.offset, output: offset });
    this.#processed.set(input.key, processed);
    this.#waiting.delete(id);
    this.#done.add(id);
    this.#findings.count('inputs processed');
  }
}
