-- Keeps the sales of each city in OpenSearch, from the changes of two tables in PostgreSQL. A second run changes nothing.
-- The workers fill in each ${env:NAME} from their environment.

-- These statements also create the topics, so the view need not wait for the connector.
CREATE TABLE IF NOT EXISTS customers (id INT PRIMARY KEY, name STRING, city STRING)
  WITH (KAFKA_TOPIC = 'shop.public.customers', FORMAT = 'JSON', PARTITIONS = 2);

CREATE TABLE IF NOT EXISTS orders (id INT PRIMARY KEY, customer_id INT, amount DECIMAL(10, 2), status STRING)
  WITH (KAFKA_TOPIC = 'shop.public.orders', FORMAT = 'JSON', PARTITIONS = 2);

-- The transforms make each change a plain row under its id, and each delete a tombstone.
CREATE SOURCE CONNECTOR IF NOT EXISTS `shop-changes` WITH (
  'connector.class' = 'io.debezium.connector.postgresql.PostgresConnector',
  'database.hostname' = '${env:SHOP_DB_HOST}',
  'database.port' = '${env:SHOP_DB_PORT}',
  'database.sslmode' = 'disable',
  'database.user' = 'postgres',
  'database.password' = '${env:SHOP_DB_PASSWORD}',
  'database.dbname' = 'postgres',
  'table.include.list' = 'public.customers,public.orders',
  'topic.prefix' = 'shop',
  'transforms' = 'row,id',
  'transforms.row.type' = 'io.debezium.transforms.ExtractNewRecordState',
  'transforms.id.type' = 'org.apache.kafka.connect.transforms.ExtractField$Key',
  'transforms.id.field' = 'id',
  'key.converter' = 'json',
  'key.converter.schemas.enable' = 'false',
  'value.converter' = 'json',
  'value.converter.schemas.enable' = 'false',
  'value.converter.decimal.format' = 'NUMERIC'
);

-- The view always equals its query, so a customer who moves takes her orders along, and a city without orders is deleted.
-- Double quotes keep the names of the documents' fields in lower case.
CREATE MATERIALIZED VIEW IF NOT EXISTS sales WITH (KAFKA_TOPIC = 'sales') AS
  SELECT c.city AS "city", count(*) AS "orders", sum(o.amount) AS "revenue"
  FROM orders o JOIN customers c ON o.customer_id = c.id
  WHERE o.status <> 'cancelled'
  GROUP BY c.city;

-- The view's key is {"city": "Lima"}. The transform makes the city the document's id.
CREATE SINK CONNECTOR IF NOT EXISTS `shop-search` WITH (
  'connector.class' = 'opensearch-sink',
  'connection.url' = '${env:SHOP_SEARCH_URL}',
  'topics' = 'sales',
  'transforms' = 'id',
  'transforms.id.type' = 'org.apache.kafka.connect.transforms.ExtractField$Key',
  'transforms.id.field' = 'city'
);
