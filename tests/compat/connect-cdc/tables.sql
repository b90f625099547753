-- The tables and rows that the snapshots read.
CREATE EXTENSION hstore;
CREATE EXTENSION citext;
CREATE EXTENSION ltree;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'very, happy');
ALTER TYPE mood ADD VALUE 'angry' BEFORE 'sad';
CREATE TYPE pair AS (a int, b text);
CREATE DOMAIN price AS numeric(8, 3);
CREATE DOMAIN positive AS int CHECK (VALUE > 0);
CREATE DOMAIN small_positive AS positive CHECK (VALUE < 10);
CREATE DOMAIN code AS varchar(7);
CREATE DOMAIN feeling AS mood;
CREATE DOMAIN moment AS timestamp(2);

CREATE TABLE numbers (
    id serial PRIMARY KEY, yes boolean, i2 smallint, i8 bigint, object oid, f4 real, f8 double precision,
    fixed numeric(12, 3), whole numeric(30), free numeric, cash money, b1 bit, b11 bit(11), vb varbit, vb20 varbit(20));
CREATE TABLE texts (
    id bigserial PRIMARY KEY, c char(4), v varchar(20), t text, ci citext, one "char", data bytea, j json,
    jb jsonb, x xml, u uuid, ip inet, net cidr, mac macaddr, mac8 macaddr8, path ltree, h hstore, m mood, words tsvector);
CREATE TABLE times (
    id int GENERATED ALWAYS AS IDENTITY PRIMARY KEY, d date, t time, t0 time(0), t3 time(3), tz timetz, ts timestamp,
    ts0 timestamp(0), ts3 timestamp(3), tstz timestamptz, tstz0 timestamptz(0), tstz3 timestamptz(3), i interval);
CREATE TABLE others (
    id smallserial PRIMARY KEY, p point, r4 int4range, r8 int8range, rn numrange, rd daterange, rt tsrange, rz tstzrange,
    cost price, small small_positive, c code, f feeling, at moment, two pair, area box, position pg_lsn);
CREATE TABLE arrays (
    id serial PRIMARY KEY, yes boolean[], i2 smallint[], i4 int[], i8 bigint[], f4 real[], f8 float8[], fixed numeric(6, 2)[],
    free numeric[], t text[], v varchar(9)[], c char(2)[], u uuid[], j json[], jb jsonb[], d date[], tm time[], tz timetz[],
    ts timestamp[], ts3 timestamp(3)[], tstz timestamptz[], m mood[], ip inet[], r int4range[], object oid[], data bytea[],
    p positive[], ci citext[], path ltree[], h hstore[]);
CREATE TABLE defaults (
    id uuid PRIMARY KEY DEFAULT gen_random_uuid(), i int DEFAULT 7, negative bigint NOT NULL DEFAULT -3,
    total int DEFAULT 1 + 2, yes boolean NOT NULL DEFAULT true, f float8 DEFAULT 1.5, fixed numeric(6, 2) DEFAULT 2.5,
    free numeric DEFAULT 0.25, t text DEFAULT 'it''s', v varchar(9) NOT NULL DEFAULT '', called text DEFAULT lower('A'),
    nothing varchar(3) DEFAULT NULL, c char(3) DEFAULT 'x', m mood DEFAULT 'ok', j jsonb DEFAULT '{"a": 1}',
    built json DEFAULT json_build_object(), d date DEFAULT '2020-02-03', today date DEFAULT current_date,
    ts timestamp DEFAULT '2020-02-03 04:05:06', created timestamp NOT NULL DEFAULT now(),
    changed timestamptz DEFAULT current_timestamp, utc timestamp DEFAULT (now() AT TIME ZONE 'utc'),
    tstz timestamptz DEFAULT '2020-02-03 04:05:06+02', tm time DEFAULT '01:02:03', tz timetz DEFAULT '01:02:03+00',
    span interval DEFAULT '1 hour', list int[] DEFAULT '{}', data bytea DEFAULT '\x01', b bit(3) DEFAULT '101',
    ip inet DEFAULT '10.0.0.1', p positive DEFAULT 4, cash money DEFAULT 1, rounded numeric(4, 1) DEFAULT round(1.5),
    later timestamptz DEFAULT now() + interval '1 day');
CREATE TABLE required (
    id int PRIMARY KEY, i int NOT NULL, t text NOT NULL, yes boolean NOT NULL, f real NOT NULL, fixed numeric(5, 2) NOT NULL,
    free numeric NOT NULL, d date NOT NULL, tm time NOT NULL, tz timetz NOT NULL, ts timestamp NOT NULL,
    tstz timestamptz NOT NULL, span interval NOT NULL, u uuid NOT NULL, j jsonb NOT NULL, data bytea NOT NULL,
    list int[] NOT NULL, m mood NOT NULL, h hstore NOT NULL, cash money NOT NULL, b bit(3) NOT NULL, p point NOT NULL);

CREATE FUNCTION insert_values(n int) RETURNS void LANGUAGE sql AS $$
INSERT INTO numbers VALUES
    (DEFAULT, true, -32768, 9223372036854775807, 4000000000, 1.1, -1.5e21, -123456.7, 1e25, 0.00000001230, -1234.56, '1',
     '10000000011', '100000001', '0000000001'),
    (DEFAULT, false, 0, 0, 0, 'NaN', '-Infinity', 'NaN', 0, 'Infinity', 0, '0', '00000000000', '', '1');
INSERT INTO numbers DEFAULT VALUES;
INSERT INTO texts VALUES
    (DEFAULT, 'a', 'Grüße 😀', E'a\t"b"\\\n', 'Ab', 'z', '\x00fffe3e', '{"b": 1,  "a": []}', '{"b": 1,  "a": []}',
     '<a/>', 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '10.0.0.1', '10.0.0.0/8', '08:00:2b:01:02:03', '08:00:2b:01:02:03:04:05',
     'a.b', 'zebra=>1, "a \"b"=>NULL, q=>"x,y", b=>""', 'very, happy', 'fat:2 cat');
INSERT INTO texts (t, data, h) VALUES ('', '', '');
INSERT INTO times VALUES
    (DEFAULT, '2024-02-29', '12:34:56.789012', '12:34:56', '12:34:56.78', '01:34:56.7+05:30', '2024-02-29 12:34:56.789012',
     '2024-02-29 12:34:56', '2024-02-29 12:34:56.78', '2024-02-29 12:34:56.7+02', '2024-02-29 12:34:56+02',
     '2024-02-29 12:34:56.7+02', '1 year 2 months 3 days 04:05:06.78'),
    (DEFAULT, '1969-12-31', '00:00', '00:00', '23:59:59.999', '23:00-02', '1969-12-31 23:59:59.9995', '1900-01-01',
     '1969-12-31 23:59:59.999', '1900-01-01 00:00+00', '1970-01-01 00:00+00', '2100-01-01 00:00+00', '-14 months 3 days -100:00:00.5');
INSERT INTO others VALUES
    (DEFAULT, '(1.5,-2)', '[1,5]', 'empty', '(1.5,)', '[2020-01-01,2020-02-01)', '[2020-01-01,2020-02-01)',
     '[2020-01-01 00:00+00,)', 1.5, 3, 'abc', 'ok', '2020-01-01 01:02:03.45', '(1,"a b")', '(1,1),(0,0)', '1/A');
INSERT INTO arrays VALUES
    (DEFAULT, '{t,f}', '{1}', '{1,NULL,3}', '[0:1]={4,5}', '{1.5}', '{2.5}', '{1.5,NULL}', '{1.50}',
     ARRAY['a,b', 'NULL', NULL, '', 'q"\'], '{v}', '{c}', '{a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11}', '{"{}"}', '{"[1]"}',
     '{2020-01-02}', '{01:02:03.5}', '{01:02:03+01}', '{2020-01-02 03:04:05.678901}', '{2020-01-02 03:04:05.678}',
     '{2020-01-02 03:04:05.6+01}', '{ok,sad}', '{10.0.0.1}', '{"[1,3)"}', '{7}', ARRAY['\x01'::bytea], '{1}', '{A}',
     '{a.b}', '{a=>1}');
INSERT INTO arrays (i4, t) VALUES ('{}', '{}');
INSERT INTO defaults (id, i, today, created, changed, utc, later) VALUES (md5(n::text)::uuid, NULL, NULL, '2020-01-01', NULL, NULL, NULL);
INSERT INTO required VALUES
    (n, 1, 't', true, 1, 1, 1, '2020-01-01', '01:00', '01:00+00', '2020-01-01', '2020-01-01 00:00+00', '0', md5('')::uuid, '1', 'a',
     '{1}', 'ok', 'a=>b', 1, '001', '(1,1)');
$$;
SELECT insert_values(1);

CREATE TABLE extremes (id serial PRIMARY KEY, d date, t time, ts timestamp, ts3 timestamp(3), tstz timestamptz, i interval[]);
INSERT INTO extremes VALUES
    (DEFAULT, 'infinity', '24:00', 'infinity', 'infinity', 'infinity'),
    (DEFAULT, '-infinity', NULL, '-infinity', '-infinity', '-infinity'),
    (DEFAULT, '0044-03-15 BC', NULL, '0044-03-15 BC', '1000-01-01', '0044-03-15 00:00+00 BC'),
    (DEFAULT, '12345-01-01', NULL, '12345-01-01', '9999-12-31', '12345-01-01 00:00+00');

-- Stand-ins with the names and the text forms of the types of PostGIS and pgvector.
SET client_min_messages = error;
SELECT format('CREATE TYPE %1$s;
    CREATE FUNCTION %1$s_in(cstring) RETURNS %1$s LANGUAGE internal STRICT AS ''textin'';
    CREATE FUNCTION %1$s_out(%1$s) RETURNS cstring LANGUAGE internal STRICT AS ''textout'';
    CREATE TYPE %1$s (INPUT = %1$s_in, OUTPUT = %1$s_out, LIKE = text)', name)
FROM unnest('{geometry,geography,vector,halfvec}'::text[]) name \gexec
CREATE TABLE shapes (
    g geometry, gg geography, v vector, hv halfvec, s lseg, open path, closed path, p polygon, l line, c circle,
    hundred numeric, one varbit(1), ranges int4multirange);
INSERT INTO shapes VALUES
    ('0101000000000000000000F03F0000000000000040', '0101000020E6100000000000000000F03F0000000000000040', '[1,0.1]', '[2.5]',
     '(1,2),(3,4)', '[(1,2),(3,4)]', '((1,2),(3,4),(5,0))', '(1,2),(3,4),(5,0)', '{1,2,3}', '<(1,2),3>', 100.0, '1', '{[1,2)}');

CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, email varchar(40), note text, tier int DEFAULT 1);
INSERT INTO customers VALUES (1, 'Anne', 'anne@example.com', 'first'), (2, 'Bob', NULL, NULL), (3, 'Cleo', 'c@example.com', 'x');
CREATE TABLE full_rows (a int, b text, c int, hidden int, PRIMARY KEY (b, a));
ALTER TABLE full_rows REPLICA IDENTITY FULL;
CREATE TABLE keyless (a int, b text);
ALTER TABLE keyless REPLICA IDENTITY FULL;
CREATE TABLE indexed (a int NOT NULL UNIQUE, b text);
ALTER TABLE indexed REPLICA IDENTITY USING INDEX indexed_a_key;
CREATE TABLE only_unique (a int UNIQUE, b text);
INSERT INTO indexed VALUES (0, 'zero');
INSERT INTO only_unique VALUES (0, 'zero');
CREATE TABLE toasted (
    id int PRIMARY KEY, n int, t text, data bytea, j jsonb, texts text[], ints int[], longs bigint[], ids uuid[], h hstore,
    days date[]);
ALTER TABLE toasted SET (toast_tuple_target = 128), ALTER t SET STORAGE EXTERNAL, ALTER data SET STORAGE EXTERNAL,
    ALTER j SET STORAGE EXTERNAL, ALTER texts SET STORAGE EXTERNAL, ALTER ints SET STORAGE EXTERNAL,
    ALTER longs SET STORAGE EXTERNAL, ALTER ids SET STORAGE EXTERNAL, ALTER h SET STORAGE EXTERNAL,
    ALTER days SET STORAGE EXTERNAL;
CREATE TABLE parts (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
CREATE TABLE parts_low PARTITION OF parts FOR VALUES FROM (0) TO (10);
CREATE TABLE parts_high PARTITION OF parts FOR VALUES FROM (10) TO (20);
INSERT INTO parts VALUES (1, 'low'), (11, 'high');
CREATE SCHEMA "My Shop";
CREATE TABLE "My Shop"."1st order-ítem's" ("Item Id" int PRIMARY KEY, "2 größe_x" text);
INSERT INTO "My Shop"."1st order-ítem's" VALUES (1, 'a');
CREATE TABLE steps (name text PRIMARY KEY);
INSERT INTO steps VALUES ('step-0');
