-- Queries whose answers are not PostgreSQL's. docs/sql/dialects.md lists each reason. Move a query out of here when it agrees.

-- # texts sort by UTF-16 code units
SELECT note < 'ｚ' FROM orders;

-- # a negative position counts as a failure
SELECT tags[-1] FROM orders;

-- # a NUMERIC has no trailing zeros
SELECT (qty * 1.50)::text FROM orders;

-- # a guessed time or object keeps its record's text
SELECT created::text FROM orders;
SELECT address::text FROM orders;

-- # a field of several types is shown as text
SELECT extra FROM orders;

-- # a struct does not tell a missing field from a null
SELECT COUNT(DISTINCT address) FROM orders;
