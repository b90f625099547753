"""Everyday migrations as their tools write them, on a table that `@` stands for."""

from dataclasses import dataclass

TABLE = """CREATE TYPE @_state AS ENUM ('new', 'done');
    CREATE TABLE @ (id integer PRIMARY KEY, n integer NOT NULL DEFAULT 0, title varchar(80) NOT NULL, note text,
        views integer NOT NULL, price numeric(10, 2), amount numeric, score real, born date, state @_state NOT NULL,
        created_at timestamp(6) NOT NULL DEFAULT now());
    INSERT INTO @ SELECT id, 0, 'a', '7', id, 1.5, 2.25, 0.5, '2020-01-02', 'new' FROM generate_series(1, 3) id"""


@dataclass(frozen=True)
class Migration:
    tool: str
    name: str
    statements: str
    # The column that a warning or an error must name.
    column: str
    # A later update, with values that the former table could not hold.
    update: str = "n = n"


def add(tool: str, name: str, definition: str, update: str = "added = added", then: str = "") -> Migration:
    return Migration(tool, f"add {name}", f"ALTER TABLE @ ADD COLUMN added {definition}; {then}", "added", update)


def alter(tool: str, name: str, column: str, action: str, update: str = "n = n") -> Migration:
    return Migration(tool, name, f'ALTER TABLE @ ALTER COLUMN "{column}" {action}', column, update)


MIGRATIONS = [
    add("Rails", "a nullable string", "character varying", "added = 'b'"),
    add("Rails", "a boolean with a default", "boolean DEFAULT FALSE NOT NULL", "added = true"),
    add("Rails", "a nullable integer with a default", "integer DEFAULT 5", "added = NULL"),
    add("Rails", "an array with a default", "text[] DEFAULT '{}' NOT NULL", "added = '{a,b}'"),
    add("Rails", "`jsonb` with a default", "jsonb DEFAULT '{}' NOT NULL", """added = '{"a": 1}'"""),
    add("Rails", "a decimal with a default", "decimal(8,2) DEFAULT 0.0 NOT NULL", "added = 1.25"),
    add("Rails", "an indexed reference", "bigint", "added = 3", "CREATE INDEX ON @ (added)"),
    add("Rails", "a stored virtual column", "integer GENERATED ALWAYS AS (id * 2) STORED", "n = n"),
    add("Django", "a nullable timestamp", "timestamp with time zone NULL", "added = now()"),
    add("Django", "a required column without a lasting default", "integer DEFAULT 3 NOT NULL", then="ALTER TABLE @ ALTER COLUMN added DROP DEFAULT"),
    add("Django", "a column with `db_default`", "varchar(10) DEFAULT 'draft' NOT NULL", "added = 'b'"),
    add("Flyway", "`numeric` with a default", "numeric NOT NULL DEFAULT 0", "added = 0.125"),
    add("Flyway", "`inet` with a default", "inet NOT NULL DEFAULT '10.0.0.1'", "added = '::1'"),
    add("Flyway", "a random `uuid`", "uuid NOT NULL DEFAULT gen_random_uuid()"),
    add("Flyway", "a column, fill it and require it", "text", then="UPDATE @ SET added = 'old'; ALTER TABLE @ ALTER added SET DEFAULT 'new', ALTER added SET NOT NULL"),
    add("Prisma", "a list", "TEXT[] DEFAULT ARRAY[]::TEXT[]", "added = '{a}'"),
    add("Prisma", "an enum with a default", "@_state NOT NULL DEFAULT 'done'"),
    add("Prisma", "a timestamp that defaults to now", "TIMESTAMP(3) NOT NULL DEFAULT CURRENT_TIMESTAMP"),
    alter("Rails", "allow null", "title", "DROP NOT NULL", "title = NULL"),
    alter("Rails", "forbid null", "note", "SET NOT NULL"),
    alter("Rails", "set a default", "note", "SET DEFAULT 'none'", "note = NULL"),
    alter("Rails", "change a default", "n", "SET DEFAULT 1"),
    alter("Prisma", "drop a default", "created_at", "DROP DEFAULT"),
    alter("Rails", "`integer` to `bigint`", "views", "TYPE bigint", "views = 5000000000"),
    alter("Django", "widen the primary key", "id", "TYPE bigint USING id::bigint", "id = 5000000000"),
    alter("Django", "a longer `varchar`", "title", "TYPE varchar(200)", "title = repeat('x', 200)"),
    alter("Rails", "`varchar` to `text`", "title", "TYPE text", "title = repeat('x', 200)"),
    alter("Django", "a decimal with more digits", "price", "TYPE numeric(14, 2)", "price = 123456789012.5"),
    alter("Prisma", "a decimal with more places", "price", "SET DATA TYPE DECIMAL(65,30)", "price = 0.12345"),
    alter("Flyway", "`real` to `double precision`", "score", "TYPE double precision", "score = 0.123456789012"),
    alter("Prisma", "`integer` to `double precision`", "views", "SET DATA TYPE DOUBLE PRECISION", "views = 0.5"),
    alter("Flyway", "`date` to `timestamp`", "born", "TYPE timestamp", "born = '2020-01-02 03:04:05'"),
    alter("Flyway", "`timestamp` to `timestamptz`", "created_at", "TYPE timestamptz"),
    alter("Django", "`integer` to `text`", "views", "TYPE text USING views::text", "views = 'many'"),
    alter("Rails", "`text` to `jsonb`", "note", "TYPE jsonb USING note::jsonb", "note = '[1]'"),
    Migration("Flyway", "correct rows and widen", "UPDATE @ SET views = 0; ALTER TABLE @ ALTER views TYPE bigint", "views"),
    Migration("Rails", "drop a nullable column", 'ALTER TABLE @ DROP COLUMN "note"', "note"),
    Migration("Django", "drop a required column", 'ALTER TABLE @ DROP COLUMN "title" CASCADE', "title"),
    Migration("Prisma", "drop the only `numeric`", 'ALTER TABLE @ DROP COLUMN "amount"', "amount"),
    Migration("Rails", "rename a nullable column", 'ALTER TABLE @ RENAME COLUMN "note" TO "remark"', "remark"),
    Migration("Django", "rename a required column", 'ALTER TABLE @ RENAME COLUMN "title" TO "heading"', "heading"),
    Migration("Prisma", "add an enum label", "ALTER TYPE @_state ADD VALUE 'held'", "state", "state = 'held'"),
    Migration("Rails", "rename an enum label", "ALTER TYPE @_state RENAME VALUE 'new' TO 'open'", "state"),
    Migration("Django", "add constraints", "ALTER TABLE @ ADD UNIQUE (id, title), ADD CHECK (views >= 0)", "title"),
]
