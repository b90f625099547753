"""Cases for the transforms and predicates: chains with valid and invalid configurations."""

import re

from converters import Converters, case
from values import CASTABLE, Json

ON_PART = """Cast ExtractField Flatten HeaderFrom HoistField InsertField MaskField ReplaceField
    SetSchemaMetadata TimestampConverter""".split()
ON_RECORD = """DropHeaders Filter InsertHeader TimestampRouter ValueToKey ValueToKey
    predicates.HasHeaderKey predicates.RecordIsTombstone""".split()
TOPICS = ["a", "ab", "aab", "A-1", "db.public.orders", "b_2", "a.b", "12", "$1${timestamp}"]
ATOMS = r"""a b . . . - _ \. \w \w \d \W \S [a-z] [^.] [\w-.] [a-c&&[^b]] [+--] []a] \p{Alpha} \pL
    \P{Digit} \Qa.\E \x61 \u0062 \0141 \< } ]""".split()
ASSERTIONS = r"^ $ \b \A \z (?i) (?!a) (?=\w) (?<!b) |".split()
INVALID_PATTERNS = r"( ) [ \y a{ a{2,1} [b-a] (?P<n>a) (?<a_b>a) (*) \p{None}".split()
DATE_TEXTS = {
    "G": ["AD", "bc"],
    "MMM": ["Feb", "MARCH", "Sept", "3"],
    "LLLL": ["May", "december"],
    "E": ["Sun", "wednesday", "Sat"],
    "EEEE": ["Monday"],
    "a": ["AM", "pm"],
    "z": ["GMT", "GMT+1:30", "+0200"],
    "zzzz": ["GMT-08:00"],
    "Z": ["-0830", "+02:00", "Z", "+2400"],
    "X": ["Z", "+02", "-0130"],
    "XX": ["+0130", "+01"],
    "XXX": ["Z", "-01:30", "+0130"],
    "yyyy": ["2020", "1999", "2027", "0001", "20", "1400", "-5"],
    "YYYY": ["2020", "2023"],
    "u": ["1", "6", "7", "0", "9"],
}
# Before this instant, Java's week year differs around the new year.
FIRST_AD_MS = -62_135_769_600_000
ZONE_NAMES = "UTC EST EDT CST CDT MST MDT PST PDT CET CEST EET EEST JST".split()
ZONE_NAMES += ["Coordinated Universal Time", "Greenwich Mean Time"]
DATE_NUMBERS = "y yy YY M MM d dd D w W F H HH k K h mm ss S SSS SSSSSS".split()


class Transforms(Converters):
    def chain_case(self) -> Json:
        part = self.one("Key", "Value", "Value")
        plugins = []
        for name in self.choices(ON_PART * 2 + ON_RECORD, k=self.one(1, 1, 1, 2, 3)):
            config = {key: it for key, it in self.config(name).items() if self.chance(0.98)}
            if self.chance(0.3):
                config["replace.null.with.default"] = "false"
            if config and self.chance(0.1):
                key = self.choice(list(config))
                config[key] = self.one("", config[key].upper(), self.damage(config[key], ",: "))
                if key == "spec":
                    # Java fails with an index error if an entry has only colons.
                    config[key] = re.sub(r"(^|,) *:+ *(?=,|$)", r"\1:x", config[key])
            plugins.append([f"transforms.{name}" + f"${part}" * (name in ON_PART), config])
        schema = self.schema(2, self.one(*["STRUCT"] * 5, ""))
        inputs = [self.record() | {part.lower(): self.data(schema)} for _ in range(3)]
        return {"plugins": plugins, "inputs": inputs}

    def cast_case(self) -> Json:
        schemas = [self.schema(0) for _ in range(5)]
        inputs = [{"topic": "t", "key": {"schema": it, "value": self.value(it)}} for it in schemas]
        return case("transforms.Cast$Key", {"spec": self.choice(CASTABLE)}, inputs)

    def date_case(self) -> Json:
        if self.chance(0.1):
            return self.zone_name_case()
        fields = self.sample([*DATE_TEXTS, *DATE_NUMBERS], self.randint(1, 5))
        fields = self.one([], [], ["yyyy", "MM", "dd"]) + fields
        separators = [self.one("-", "/", ":", ", ", "'T'", "") for _ in fields]
        parts = list(zip(fields, separators, strict=True))
        config = self.config("TimestampConverter") | {"field": ""}
        config["format"] = "".join(field + separator for field, separator in parts)
        values = [[tag, str(self.instant())] for tag in ("Long", "Date", "Date")]
        if "Y" in config["format"]:
            values = [it for it in values if int(it[1]) >= FIRST_AD_MS]
        for _ in range(4):
            text = "".join(self.date_text(field) + it.strip("'") for field, it in parts)
            text = self.damage(text, " 1-") if self.chance(0.15) else text
            # After a blank that the format lacks, Java reads "GMT" as a zone's name, omits the offset, and stays in that zone.
            if re.search(r"(?<!,) GMT", text):
                continue
            # With a week year, Java's result depends on eras, zone offsets and overflow.
            letters = set(config["format"])
            if "Y" not in letters or not (letters & set("GyzZX") or re.search(r"-|\d{9}", text)):
                values.append(text)
        inputs = [{"topic": "t", "value": {"value": value}} for value in values]
        return case("transforms.TimestampConverter$Value", config, inputs)

    def zone_name_case(self) -> Json:
        """One record only: after parsing a zone's name, Java stays in that zone."""
        text = f"{self.randint(1990, 2040)}-{self.randint(1, 12)} {self.choice(ZONE_NAMES)}"
        config = {"format": "yyyy-MM z", "target.type": "unix"}
        inputs = [{"topic": "t", "key": {"value": text}}]
        return case("transforms.TimestampConverter$Key", config, inputs)

    def pattern_case(self) -> Json:
        pattern = self.one("{}", "({})(.*)", "(?<n>.*?){}.*", r"(.)\1?{}").format(self.pattern(2))
        pattern += self.choice(INVALID_PATTERNS) * self.chance(0.1)
        inputs = [{"topic": topic} for topic in self.choices(TOPICS, k=6)]
        if self.chance(0.3):
            return case("transforms.predicates.TopicNameMatches", {"pattern": pattern}, inputs)
        pieces = ["$0", "$1", "$1", "$2", "_x", "0"] * 3 + ["${n}", "\\$", "$", "\\", "${"]
        config = {"regex": pattern, "replacement": "".join(self.choices(pieces, k=3))}
        return case("transforms.RegexRouter", config, inputs)

    def pattern(self, depth: int) -> str:
        pieces = []
        for _ in range(self.randint(1, 3)):
            if self.chance(0.15):
                pieces.append(self.choice(ASSERTIONS))
            elif self.chance(0.15 * depth):
                start = self.one("(", "(", "(?:", "(?>", "(?i:")
                pieces.append(start + self.pattern(depth - 1) + self.one(")", ")", ")?"))
            else:
                repeat = self.one("", "", "*", "*", "+", "?", "*?", "++", "{1,2}", "{2,}?")
                pieces.append(self.choice(ATOMS) + repeat)
        return "".join(pieces)

    def date_text(self, field: str) -> str:
        number = self.one(*[self.randint(1, 12)] * 6, 0, 12, 24, -1, self.randrange(100), 123456)
        return self.choice(DATE_TEXTS.get(field, [str(number).zfill(len(field))]))

    def record(self) -> Json:
        record = {"topic": self.choice(TOPICS), "headers": [self.name() for _ in self.some(2)]}
        if self.chance(0.8):
            record["timestamp"] = self.randrange(1 << 41)
        return record | self.one({}, {"partition": 1}, *[{"partition": 2, "offset": 1 << 40}] * 2)

    def config(self, transform: str) -> dict[str, str]:
        names = [self.name() for _ in range(self.one(1, 1, 2, 4))]
        fields = ",".join(names)
        match transform:
            case "Cast":
                pairs = ",".join(f"{name}:{self.choice(CASTABLE).lower()}" for name in names)
                return {"spec": self.one(*[pairs] * 8, "string", "int64", "a:bytes", "int8,a:int8")}
            case "ExtractField":
                steps = (self.one(it, it, it, f"`{it}`", f"`{it}\\`") for it in names)
                return {
                    "field": ".".join(steps),
                    "field.syntax.version": self.one("V1", "v2", "V2"),
                }
            case "Flatten":
                return self.one({}, {"delimiter": "_"})
            case "HeaderFrom":
                headers = ",".join(self.name() for _ in names)
                return {"fields": fields, "headers": headers, "operation": self.one("move", "copy")}
            case "HoistField":
                return {"field": self.name()}
            case "InsertField":
                keys = self.sample(["topic", "partition", "offset", "timestamp", "static"], 2)
                config = {f"{it}.field": self.one(it, it + "!", it + "?", names[0]) for it in keys}
                return config | {"static.value": self.text()}
            case "MaskField":
                return {"fields": fields} | self.one({}, {"replacement": self.text()})
            case "ReplaceField":
                renames = ",".join(f"{it}:{self.one(self.name(), it + '2')}" for it in names)
                config = {"include": fields + ",a,b", "exclude": self.name(), "renames": renames}
                return {key: value for key, value in config.items() if self.chance(0.6)}
            case "SetSchemaMetadata":
                return dict(self.choices([("schema.name", "new"), ("schema.version", "7")], k=2))
            case "TimestampConverter":
                return {
                    "field": self.one(self.name(), self.name(), ""),
                    "target.type": self.one(
                        "string", "string", "unix", "Date", "Time", "Timestamp"
                    ),
                    "format": self.one("yyyy-MM-dd", "HH:mm:ss.SSSX", "yyyy-MM-dd 'o''c' ''", ""),
                    "unix.precision": self.one("", "milli", "micro", "nano") + "seconds",
                }
            case "DropHeaders":
                return {"headers": fields}
            case "InsertHeader":
                return {"header": self.name(), "value.literal": self.literal(1)}
            case "TimestampRouter":
                return {
                    "topic.format": self.one("${topic}-${timestamp}", "$1${timestamp}${timestamp}"),
                    "timestamp.format": self.one("yyyyMMdd", "YYYY.ww", "G", "'", "XXXX", "b"),
                }
            case "ValueToKey":
                return {"fields": fields}
            case "predicates.HasHeaderKey":
                return {"name": self.name()}
        return {}
