"""The tables that hold the samples, and the comparison of a table with its copy."""

import json
from dataclasses import dataclass

from postgres import Postgres, literal
from samples import INDEX_TYPES, LARGE_BYTES, RECENT, SAMPLES, UNUSUAL, Expression
from waiting import expect

# The types of the database that are not arrays, pseudo-types or the rows of tables.
TYPES = """SELECT format_type(t.oid, -1) AS name FROM pg_type t LEFT JOIN pg_class c ON c.oid = typrelid
WHERE typnamespace::regnamespace::text IN ('pg_catalog', 'public') AND typtype <> 'p' AND coalesce(relkind, 'c') = 'c'
AND NOT EXISTS (SELECT FROM pg_type WHERE typarray = t.oid)"""
# `canonical` casts a text to the original type, but omits the modifier, which would round, cut or pad a wrong value. It ignores the
# trailing zeros of a number, whether an interval counts days or 24 hours, and what `jsonb` does not keep of a `json`.
FUNCTIONS = """CREATE FUNCTION printed(value anyelement) RETURNS text LANGUAGE sql
    AS $$ SELECT CASE WHEN num_nulls(value) = 0 THEN format('%s', value) END $$;
CREATE FUNCTION canonical(value text, type regtype) RETURNS text LANGUAGE plpgsql AS $$ BEGIN
    EXECUTE format(CASE type::text
        WHEN 'numeric' THEN 'SELECT trim_scale(%L::numeric)'
        WHEN 'numeric[]' THEN 'SELECT (a IS NULL, array_dims(a), ARRAY(SELECT trim_scale(unnest(a)))) FROM CAST(%L AS numeric[]) a'
        WHEN 'interval' THEN 'SELECT (date_trunc(''month'', i), extract(epoch FROM i)) FROM CAST(%L AS interval) i'
        WHEN 'json' THEN 'SELECT %L::jsonb'
        WHEN 'json[]' THEN 'SELECT %L::jsonb[]'
        ELSE 'SELECT printed(%L::%s)' END, value, format_type(type, -1)) INTO value;
    RETURN value; EXCEPTION WHEN OTHERS THEN RETURN 'invalid: ' || value;
END $$;
CREATE FUNCTION keys_of(name text) RETURNS text LANGUAGE plpgsql AS $$ DECLARE keys text; BEGIN
    EXECUTE format('SELECT array_agg((id, n) ORDER BY id) FROM %s', name) INTO keys;
    RETURN keys; EXCEPTION WHEN undefined_table THEN RETURN NULL;
END $$"""
NULL = "NULL"


@dataclass
class Column:
    """The values are SQL. If the table has more rows, the first value fills them."""

    type: str
    values: list[str]
    constraint: str = ""


@dataclass
class Table:
    label: str
    columns: list[Column]

    def definition(self, name: str, is_copy: bool = False) -> str:
        """A copy has text in place of a type that accepts no input."""
        types = ["text" if is_copy and isinstance(it.values[-1], Expression) else it.type for it in self.columns]
        columns = ", ".join(f"v{index} {types[index]} {it.constraint}" for index, it in enumerate(self.columns))
        return f"CREATE TABLE {name} (id int PRIMARY KEY, n int, {columns})"

    def content(self, name: str) -> str:
        rows = []
        for row in range(max(len(it.values) for it in self.columns)):
            values = (f"({it.values[row if row < len(it.values) else 0]})::{it.type}" for it in self.columns)
            rows.append(f"({row}, 0, {', '.join(values)})")
        # Without compression, each large value becomes a TOAST value.
        storage = f"UPDATE pg_attribute SET attstorage = 'e' WHERE attrelid = '{name}'::regclass AND attstorage <> 'p'"
        return f"{storage}; INSERT INTO {name} VALUES {', '.join(rows)}"


def constant(kind: str, value: str) -> str:
    return value if isinstance(value, Expression) else f"{literal(value)}::{kind}"


def array(*elements: str) -> str:
    return f"ARRAY[{', '.join(elements)}]"


def generate(db: Postgres) -> tuple[list[Table], list[Table]]:
    """Returns a table for each type, and the tables with unusual values. Fails if a type has no samples."""
    values = {kind: [constant(kind, it) for it in samples] for kind, samples in SAMPLES.items()}
    facts = " UNION ALL ".join(
        f"""SELECT {literal(kind)} kind, format_type(oid, -1) AS name, typarray <> 0 has_array, pg_column_size({first}) size
        FROM pg_type WHERE oid = {literal(kind)}::regtype"""
        for kind, (first, *_) in values.items()
    )
    types = db.rows(facts)
    expect("the types without samples", {it["name"] for it in db.rows(TYPES)} - {it["name"] for it in types}, INDEX_TYPES)
    usual, firsts = [], {}
    for it in types:
        kind, own = it["kind"], values[it["kind"]]
        # The sink chooses some types by the first value, so one column starts with null.
        columns = [Column(kind, own, "NOT NULL"), Column(kind, [NULL, *own])]
        if it["has_array"]:
            firsts[kind] = own[0]
            large = f"array_fill({own[0]}, '{{{LARGE_BYTES // max(it['size'] - 4, 1) + 1}}}')"
            columns.append(Column(f"{kind}[]", [array(own[0], own[0]), NULL, "'{}'", large, *map(array, own[1:])]))
        usual.append(Table(kind, columns))
    is_recent = int(db.sql("SHOW server_version_num")) >= 170_000
    odd = [(kind, it) for samples in (UNUSUAL, RECENT if is_recent else {}) for kind in samples for it in samples[kind]]
    pairs = [Column(kind, [firsts[kind], constant(kind, value)]) for kind, value in odd]
    unusual = [Table(f"{kind} {literal(value)}", [pair]) for (kind, value), pair in zip(odd, pairs, strict=True)]
    arrays = [Column(f"{it.type}[]", list(map(array, it.values))) for it in pairs]
    unusual.append(Table("arrays of unusual values", arrays))
    shapes = {"a null": "ARRAY[@, NULL]", "other bounds": "array_fill(@, '{2}', '{-1}')", "two dimensions": "array_fill(@, '{2,2}')"}
    for label, shape in shapes.items():
        columns = [Column(f"{kind}[]", [array(first), shape.replace("@", first)]) for kind, first in firsts.items()]
        unusual.append(Table(f"arrays with {label}", columns))
    # The first value of a column decides its schema in the registry and its type in the copy.
    columns = [Column(it.type, it.values[::-1]) for it in (*pairs, *arrays, *unusual[-1].columns)]
    return usual, [*unusual, Table("ordinary values after unusual ones", columns)]


def texts(db: Postgres, database: str, schema: str, tables: dict[str, Table]) -> dict[tuple[str, int, int], str | None]:
    """PostgreSQL's text of each value, by its table, row and column."""
    queries = []
    for name, table in tables.items():
        values = array(*(f"printed(v{index})" for index in range(len(table.columns))))
        queries.append(f"SELECT '{name}' AS name, id, {values} AS texts FROM {schema}.{name}")
    rows = db.rows(" UNION ALL ".join(queries), database)
    return {(row["name"], row["id"], index): text for row in rows for index, text in enumerate(row["texts"])}


def differences(db: Postgres, schema: str, tables: dict[str, Table]) -> tuple[int, set[str]]:
    """Returns the number of values, and those that differ from their copy."""
    originals, copies = texts(db, "postgres", "public", tables), texts(db, "copy", schema, tables)
    suspects = []
    for (name, row, index), text in originals.items():
        kind, copy = tables[name].columns[index].type, copies[name, row, index]
        if kind in ("bit(1)", "varbit(1)"):
            # A single bit travels as a boolean.
            copy = {"t": "1", "true": "1", "f": "0", "false": "0"}.get(copy, copy)
        if copy != text:
            suspects.append({"label": tables[name].label, "kind": kind, "original": text, "copy": copy})
    rows = f"json_to_recordset({literal(json.dumps(suspects))}) r(label text, kind regtype, original text, copy text)"
    changed = db.rows(f"SELECT * FROM {rows} WHERE canonical(original, kind) IS DISTINCT FROM canonical(copy, kind)")
    return len(originals), {f"{it['label']}: {it['kind']} {it['original']!r:.70} arrives as {it['copy']!r:.70}" for it in changed}
