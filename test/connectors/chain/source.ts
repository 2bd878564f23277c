/** What the chain needs of the database at its start. */
import type { Form } from './forms.ts';
import type { Row } from './rows.ts';

export type Config = Readonly<Record<string, string>>;

export interface Column {
  readonly name: string;
  readonly type: string;
  readonly form: Form;
}

/** The table itself, its rows that both views keep, and the totals of those that the first view keeps. */
export type Question = 'table' | 'kept' | 'totals';

/** The conditions of the first view and of the second. */
export const IS_LIVE = 'version % 4 <> 3';
export const IS_KEPT = "(region IS NULL OR region <> 'north')";
export const TOTALS = 'region, count(*) AS n, sum(version) AS versions';

/** A table `orders`, which has the columns `version` and `region` besides those of every type. */
export interface Source {
  /** The keys that lead a connector to the table. */
  readonly config: Config;
  readonly topic: string;
  /** The names of the key's columns. */
  readonly key: readonly string[];
  readonly columns: readonly Column[];
  /** Set if a row is a document, of which only a view or MongoDB's sink can make a copy without a transform. */
  readonly hasDocuments?: true;
  answer(question: Question): Promise<Row[]>;
}

/** A table whose rows and columns change at random. */
export interface ChangingSource extends Source {
  /** Runs some transactions. */
  write(): Promise<void>;
  readonly migrations: Readonly<Record<string, () => Promise<unknown>>>;
}

/** A table with one row for each extreme value, whose other columns are null. */
export interface ExtremeSource extends Source {
  /** Adds those rows. Returns each row's value as `TYPE VALUE`, by the row's key. */
  addExtremes(): Promise<ReadonlyMap<string, string>>;
  /** Adds a row with one value. */
  add(type: string, value: string): Promise<void>;
}
