"""The printed text of a Protobuf file compiles to the same descriptor: protoc_oracle.py URL

The files are kinds.proto, and all those of Google's packages, which use custom options throughout.
"""

import base64
import difflib
import re
import sys
from pathlib import Path

import google.api
from confluent_kafka.schema_registry import Schema, SchemaReference, SchemaRegistryClient
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory
from grpc_tools import protoc

ROOTS = [Path(__file__).parent, Path(protoc.__file__).parent / "_proto", Path(google.api.__path__[0]).parents[1]]
CLIENT = SchemaRegistryClient({"url": sys.argv[1]})
BUILT_IN = ("google/protobuf/", "google/type/")


def compile_file(name, roots):
    """Its descriptor with all options decoded, since their order on the wire has no meaning."""
    assert protoc.main(["", *(f"-I{root}" for root in roots), "--include_imports", "-oset.pb", name]) == 0, name
    pool, files = descriptor_pool.DescriptorPool(), descriptor_pb2.FileDescriptorSet.FromString(Path("set.pb").read_bytes())
    for file in files.file:
        pool.Add(file)
    if "google/protobuf/descriptor.proto" not in [file.name for file in files.file]:
        return files.file[-1]
    message_factory.GetMessageClassesForFiles([file.name for file in files.file], pool)
    kind = message_factory.GetMessageClass(pool.FindMessageTypeByName("google.protobuf.FileDescriptorProto"))
    return kind.FromString(files.file[-1].SerializeToString())


def lines_of(descriptor):
    """Without the empty options that protoc records for `rpc ... {}`."""
    return re.sub(r" *options \{\s*\}\n", "", str(descriptor)).splitlines()


def register(name, registered):
    if name in registered:
        return
    original = compile_file(name, ROOTS)
    imports = [it for it in original.dependency if not it.startswith(BUILT_IN)]
    for imported in imports:
        register(imported, registered)
    references = [SchemaReference(it, it, 1) for it in imports]
    source = next(root / name for root in ROOTS if (root / name).exists()).read_text()
    forms = (source, base64.b64encode(original.SerializeToString()).decode())
    ids = {CLIENT.register_schema(name, Schema(form, "PROTOBUF", references)) for form in forms}
    assert len(ids) == 1, f"{name}: the text and the descriptor have different ids"
    printed = Path("printed") / name
    printed.parent.mkdir(parents=True, exist_ok=True)
    printed.write_text(CLIENT.get_version(name, 1).schema.schema_str)
    lines = [lines_of(descriptor) for descriptor in (original, compile_file(name, ["printed", *ROOTS]))]
    assert lines[0] == lines[1], "\n".join([name, *difflib.unified_diff(*lines)])
    printed.rename(printed.with_suffix(".checked"))
    registered.add(name)


def check_built_in(name):
    """Each message of a built-in import is compatible with Google's, in both directions."""
    fields = enumerate(compile_file(name, ROOTS).message_type, 1)
    text = f'syntax = "proto3"; import "{name}"; message M {{ {"".join(f"google.type.{it.name} f{n} = {n};" for n, it in fields)} }}'
    CLIENT.set_compatibility(f"uses {name}", "FULL")
    for references in ([], [SchemaReference(name, name, 1)]):
        CLIENT.register_schema(f"uses {name}", Schema(text, "PROTOBUF", references))


names = sorted(str(path.relative_to(ROOTS[2])) for path in (ROOTS[2] / "google").rglob("*.proto"))
done = set()
for each in ["kinds.proto", *names]:
    register(each, done)
for each in names:
    if each.startswith("google/type/"):
        check_built_in(each)
assert len(done) > 50, done
print(f"{len(done)} printed Protobuf files compile to protoc's descriptors")
