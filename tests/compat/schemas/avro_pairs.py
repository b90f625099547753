"""Generates pairs of similar Avro schemas, some of which are invalid."""

import copy
import json
import random

PRIMITIVES = ["null", "boolean", "int", "long", "float", "double", "bytes", "string"]
VALUES = [None, True, 1, 2**40, 1.5, 1e7, "A", "1.0", "NaN", "é\x1f", [], [1], {}, {"a": 1, "b": None}]


class Generator(random.Random):
    def __init__(self, seed):
        super().__init__(seed)
        self.names = []

    def pair(self):
        writer = self.named(3) if self.random() < 0.8 else self.type(3)
        reader = [copy.deepcopy(writer)]
        for _ in range(self.randint(1, 3)):
            self.mutate(reader)
        return json.dumps(writer), json.dumps(reader[0])

    def rarely(self, *unusual, otherwise):
        return self.choice(unusual) if self.random() < 0.02 else otherwise

    def type(self, depth, in_union=False):
        kind = self.randrange(10 if depth else 4)
        if kind == 3 and self.names:
            return self.rarely(f"N{len(self.names) + 1}", otherwise=self.choice(self.names))
        if kind <= 3:
            name = self.choice(PRIMITIVES)
            return self.decorate({"type": name}) if kind == 0 else name
        if kind == 4:
            name, key = self.choice([("array", "items"), ("map", "values")])
            return self.decorate({"type": name, key: self.type(depth - 1)})
        if kind <= 6 and not in_union:
            return ["null", self.type(depth - 1, True), "double"][self.randrange(2) : self.randint(1, 3)]
        return self.named(depth)

    def named(self, depth):
        simple, space = f"N{len(self.names)}", self.choice([None, None, "a", "a.b", ""])
        simple = self.rarely("N0", "int", "record", "1", "Ü", otherwise=simple)
        self.names.append(f"{space}.{simple}" if space else simple)
        schema = {"name": simple} if space is None else {"name": simple, "namespace": space}
        kind = self.randrange(5)
        if kind == 0:
            schema |= {"type": "fixed", "size": self.rarely(-1, "1", otherwise=self.randint(1, 2))}
        elif kind == 1:
            schema |= {"type": "enum", "symbols": self.sample("ABC", self.randint(1, 3))}
            schema |= self.choice([{}, {"default": schema["symbols"][0]}])
        else:
            fields = [self.field(name, depth - 1) for name in self.sample("abcd", self.randint(0, 3))]
            schema |= {"type": self.rarely("error", otherwise="record"), "fields": fields}
        return self.decorate(schema | self.choice([{}, {}, {"aliases": self.sample(["N0", "a.N1", "N2"], 2)}]))

    def field(self, name, depth):
        field = {"name": name, "type": self.type(max(depth, 0))}
        fitting = {"int": 1, "long": 2**40, "float": "1.50", "double": 1e-5, "string": "é"}.get(str(field["type"]))
        if self.random() < 0.08:
            field["default"] = self.choice(VALUES)
        elif self.random() < 0.5 and (fitting or "null" in field["type"]):
            field["default"] = fitting
        extra = [{}, {}, {}, {"aliases": [self.choice("abcd")]}, {"order": self.choice(["IGNORE", "ascending"])}]
        return self.decorate(field | self.choice(extra))

    def decorate(self, schema):
        """Adds documentation and properties, and shuffles the members."""
        for key in self.sample(["doc", "logicalType", "x", "y"], self.choice([0, 0, 1, 3])):
            schema[key] = self.choice([*VALUES, "date", "uuid"])
        return dict(self.sample(list(schema.items()), len(schema)))

    def mutate(self, holder):
        container, key = self.choice(list(places(holder)))
        value = container[key]
        if key == "fields":
            value[: self.randrange(2)] = [self.field(self.choice("ef"), 1)][: self.randrange(2)]
        elif key == "symbols":
            container[key] = self.sample("ABC", self.randint(1, 3))
        elif key == "name":
            container |= {"name": f"{value}x"} | self.choice([{}, {"aliases": [value]}])
        elif key == "size":
            container[key] = 3
        else:
            container[key] = self.choice([self.type(1), self.choice(PRIMITIVES), ["null", value]])


def places(types):
    """The parts of a list of types that a mutation may change."""
    for index in range(len(types)):
        yield from places_at(types, index)


def places_at(container, key):
    yield container, key
    schema = container[key]
    if isinstance(schema, list):
        yield from places(schema)
    elif isinstance(schema, dict):
        yield from ((schema, part) for part in ("name", "fields", "fields", "symbols", "size") if part in schema)
        for part in ("items", "values"):
            if part in schema:
                yield from places_at(schema, part)
        for field in schema.get("fields", []):
            yield field, "name"
            yield from places_at(field, "type")
